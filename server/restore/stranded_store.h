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

namespace regent::server {

struct StrandedStore {
  std::string path;
  std::string problem;        // why no server starts with it
  bool has_identity = false;  // otherwise, only a restore can use it
  raft::LogEnd applied;
  int64_t revision = 0;
  raft::LogEnd known;  // NewestKnownEntry
};

// Visits all rows of the store in a directory, without changing it. An error if the store is damaged.
using RowVisitor = absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)>;
using ReadRows = std::function<absl::Status(const std::string& store, RowVisitor visit)>;

// Takes no lock, and changes nothing. nullopt: a server could start with the directory, or the directory has no store. DataLoss: the
// store is damaged, too, or empty.
absl::StatusOr<std::optional<StrandedStore>> FindStrandedStore(storage::Files& files,
                                                               const storage::DataFolderOptions& options,
                                                               const ReadRows& read_rows);

// The newest entry that any member is known to have applied (storage/disk/applied_file.h).
raft::LogEnd NewestKnownEntry(storage::Files& files, const storage::DataFolder& folder);

// Sentences for the operator about a store that ends with the entry `applied`.
std::string MissingWritesText(raft::LogEnd applied, raft::LogEnd known);

}  // namespace regent::server
