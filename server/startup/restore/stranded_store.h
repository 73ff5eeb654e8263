// Finds usable data in a data directory with which no server can start. A member's store, its RocksDB database, is
// *stranded* if it is intact, but the member still cannot start. There are three causes: Raft's log is lost; the
// identity file with the member's IDs is lost; or an earlier process has left a damage record, a file that forbids the
// member to run (server/startup/start/repair.h). If that happens on all machines, a stranded store is the best data
// that is left. So `regent recover` and `regent restore` accept it, and tell the operator which writes it may lack.
// No server starts with data that was moved aside, either, so a restore accepts that data even if it is whole.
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
  std::string path;           // the store's directory
  std::string problem;        // why no server can start with the data directory; empty if it was only moved aside
  bool has_identity = false;  // the identity file fits the store; otherwise, only a restore can use the store
  std::string sound_log;      // the log's directory, if the log is intact and continues the store; otherwise empty
  raft::LogEnd end;           // the last entry of that log, or else the last entry that the store has applied
  int64_t revision = 0;       // the store's revision
  raft::LogEnd known;         // the newest entry that any member is known to have applied
};

// A ReadRows function visits all rows of the store in the directory `store`, without changing it. It returns an error
// if the store is damaged.
using RowVisitor = absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)>;
using ReadRows = std::function<absl::Status(const std::string& store, RowVisitor visit)>;

// Examines the data directory in `options`. Takes no lock, and changes nothing. nullopt: a server could start with the
// directory, or the directory has no store. DataLoss: the store is damaged, too, or there is no data at all.
absl::StatusOr<std::optional<StrandedStore>> FindStrandedStore(storage::Files& files,
                                                               const storage::DataFolderOptions& options,
                                                               const ReadRows& read_rows);

// Checks that `log` continues a store whose last applied entry is `applied`. DataLoss if the log ends before that
// entry, begins after it, or ends in an earlier term. In the last case, the store has gone through a `regent recover`,
// and the log dates from before that recovery. This happens if the log's disk was mounted late.
absl::Status CheckLogFitsStore(raft::LogEnd applied, const storage::RecoveredLog& log);

// The newest entry that any member is known to have applied (storage/disk/applied_file.h).
raft::LogEnd NewestKnownEntry(storage::Files& files, const storage::DataFolder& folder);

// Tells the operator which writes may be missing from data that ends with the entry `end`. `known` comes from
// NewestKnownEntry.
std::string MissingWritesText(raft::LogEnd end, raft::LogEnd known);

}  // namespace regent::server
