#include "server/restore/stranded_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/members/bootstrap.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/checked_file.h"
#include "storage/engine/keys.h"
#include "storage/log/log_inspection.h"
#include "storage/mvcc/counters.h"

namespace regent::server {
namespace {

// A start repairs one damaged copy of term and vote, so that does not count.
absl::StatusOr<storage::RecoveredLog> ReadLogEnds(storage::Files& files, const storage::DataFolder& folder) {
  REGENT_ASSIGN_OR_RETURN(const auto log,
                          storage::LogInspection::Open(files, folder.wal_path(), folder.facts()->identity));
  const storage::InspectedLog& found = log->findings();
  for (const std::string& damage : found.damage) {
    if (!found.hard_state.has_value() || damage.find("the other copy is intact") == std::string::npos)
      return absl::DataLossError(damage);
  }
  return storage::RecoveredLog{.base_index = found.base_index, .last_index = found.last_index};
}

absl::StatusOr<storage::Counters> ReadCounters(const std::string& store, const ReadRows& read_rows) {
  std::optional<storage::Counters> counters;
  REGENT_RETURN_IF_ERROR(read_rows(store, [&counters](std::string_view row, std::string_view value) {
    if (row == storage::kCountersRow) counters = storage::ParseCounters(value);
    return absl::OkStatus();
  }));
  if (counters.has_value() && counters->applied_index > 0) return *counters;
  return absl::DataLossError("the store " + store + " is empty");
}

}  // namespace

absl::StatusOr<std::optional<StrandedStore>> FindStrandedStore(storage::Files& files,
                                                               const storage::DataFolderOptions& options,
                                                               const ReadRows& read_rows) {
  storage::DataFolder folder(files, options);
  absl::Status problem = folder.Read();
  // Such as an unknown format, or missing permissions.
  if (!problem.ok() && !absl::IsDataLoss(problem) && !folder.complete() && !folder.has_lost_identity())
    return std::nullopt;
  if (!folder.ReadStorePointer().ok() || !files.Exists(folder.store_path()).value_or(false)) return std::nullopt;
  if (problem.ok() && !folder.complete()) problem = absl::DataLossError("the identity is that of an unfinished start");
  absl::StatusOr<storage::RecoveredLog> log = problem.ok() ? ReadLogEnds(files, folder) : problem;
  const absl::StatusOr<storage::Counters> counters = ReadCounters(folder.store_path(), read_rows);
  problem = log.status();
  if (log.ok() && counters.ok()) problem = CheckAgainstStore({counters->applied_index}, *log);
  const std::string record = storage::PeekCheckedFile(files, storage::ParentOf(folder.store_path()), layout::kDamage)
                                 .value_or(std::nullopt)
                                 .value_or("");
  // Its lines are described in server/start/repair.h.
  if (const size_t text = record.find('\n') + 1; problem.ok() && text > 0 && text < record.size())
    problem = absl::DataLossError(record.substr(text, record.size() - text - 1));
  if (problem.ok()) return std::nullopt;
  REGENT_RETURN_IF_ERROR(counters.status());
  return StrandedStore{.path = folder.store_path(),
                       .problem = std::string(problem.message()),
                       .has_identity = folder.complete(),
                       .applied = {{counters->applied_term}, {counters->applied_index}},
                       .revision = counters->revision,
                       .known = NewestKnownEntry(files, folder)};
}

raft::LogEnd NewestKnownEntry(storage::Files& files, const storage::DataFolder& folder) {
  raft::LogEnd newest;
  for (const storage::AppliedEntry& entry : storage::ReadAppliedFile(files, folder.applied_path()))
    newest = std::max(newest, {{entry.term}, {entry.index}});
  return newest;
}

std::string MissingWritesText(raft::LogEnd applied, raft::LogEnd known) {
  const std::string end = absl::StrCat("The store ends at term ", applied.term.value, ", index ", applied.index.value);
  if (known.index > applied.index) {
    return absl::StrCat(end, ", but the cluster had reached index ", known.index.value,
                        ". Acknowledged writes between them are missing, and perhaps later ones.");
  }
  return end +
         ". Later writes are missing, if there were any: those of the last minute before a crash, and those that "
         "other members accepted after this one had stopped.";
}

}  // namespace regent::server
