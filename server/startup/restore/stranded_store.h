// A *stranded* store is sound, but no server starts with its data directory: the log or the identity is lost, or a damage record
// keeps the member out. If that happens on all machines, such a store is the best data that is left. `regent recover` and
// `regent restore` accept it, and say what it may lack.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/disk/data_folder.h"
#include "storage/log/log_store.h"

namespace regent::server {

struct StrandedStore {
  std::string path;
  std::string problem;        // why no server starts with it
  bool has_identity = false;  // otherwise, only a restore can use it
  std::string sound_log;      // its directory, if the log continues the store; otherwise empty
  raft::LogEnd end;           // of that log, or else of the store
  int64_t revision = 0;       // of the store
  raft::LogEnd known;         // NewestKnownEntry
};

// Visits all rows of the store in a directory, without changing it. An error if the store is damaged.
using RowVisitor = absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)>;
using ReadRows = std::function<absl::Status(const std::string& store, RowVisitor visit)>;

// Takes no lock, and changes nothing. nullopt: a server could start with the directory, or the directory has no store. DataLoss: the
// store is damaged, too, or there is no data at all.
absl::StatusOr<std::optional<StrandedStore>> FindStrandedStore(storage::Files& files,
                                                               const storage::DataFolderOptions& options,
                                                               const ReadRows& read_rows);

// As CheckAgainstStore. It also finds a log from before the recovery that the store has seen, as on a disk that was mounted later.
absl::Status CheckLogFitsStore(raft::LogEnd applied, const storage::RecoveredLog& log);

// The newest entry that any member is known to have applied (storage/disk/applied_file.h).
raft::LogEnd NewestKnownEntry(storage::Files& files, const storage::DataFolder& folder);

// Sentences for the operator about data that ends with the entry `end`.
std::string MissingWritesText(raft::LogEnd end, raft::LogEnd known);

}  // namespace regent::server
