#include "server/startup/restore/stranded_store.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/core/membership/bootstrap.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/checked_file.h"
#include "storage/engine/keys.h"
#include "storage/log/log_inspection.h"
#include "storage/state/stored_row.h"

namespace regent::server {
namespace {

// A start repairs one damaged copy of term and vote, so that does not count.
absl::StatusOr<storage::RecoveredLog> ReadLogEnds(storage::Files& files, const storage::DataFolder& folder) {
  const auto identity = folder.facts().has_value() ? std::optional(folder.facts()->identity) : std::nullopt;
  REGENT_ASSIGN_OR_RETURN(const auto log, storage::LogInspection::Open(files, folder.wal_path(), identity));
  const storage::InspectedLog& found = log->findings();
  for (const std::string& damage : found.damage) {
    if (damage != found.repairable_damage) return absl::DataLossError(damage);
  }
  if (found.segments.empty()) return absl::DataLossError("the log in " + folder.wal_path() + " is missing");
  return storage::RecoveredLog{
      .base_index = found.base_index, .last_index = found.last_index, .last_term = found.last_term};
}

struct StoreFacts {
  storage::Counters counters;
  uint64_t incarnation = 0;  // that the cluster knows of the owner; 0: none
};

absl::StatusOr<StoreFacts> ReadStoreFacts(const storage::DataFolder& folder, const ReadRows& read_rows) {
  const uint64_t owner = folder.facts().value_or(storage::NodeFacts()).identity.node_id;
  StoreFacts facts;
  REGENT_RETURN_IF_ERROR(read_rows(folder.store_path(), [&](std::string_view row, std::string_view value) {
    if (row != storage::kCountersRow && !row.starts_with(storage::kMemberRows)) return absl::OkStatus();
    const absl::StatusOr<storage::StoredRow> parsed = storage::ParseStoredRow(row, value);
    if (!parsed.ok()) return parsed.status();
    if (const auto* counters = std::get_if<storage::Counters>(&*parsed)) facts.counters = *counters;
    if (const auto* stored = std::get_if<storage::StoredMember>(&*parsed); stored && stored->member.id == owner)
      facts.incarnation = stored->member.incarnation;
    return absl::OkStatus();
  }));
  return facts;
}

// Its lines are described in server/startup/start/repair.h.
absl::Status RecordedDamage(storage::Files& files, const std::string& member_folder) {
  const std::string record =
      storage::PeekCheckedFile(files, member_folder, layout::kDamage).value_or(std::nullopt).value_or("");
  const size_t text = record.find('\n') + 1;
  if (text == 0 || text == record.size()) return absl::OkStatus();
  return absl::DataLossError(record.substr(text, record.size() - text - 1));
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
  const absl::StatusOr<StoreFacts> store = ReadStoreFacts(folder, read_rows);
  const StoreFacts facts = store.value_or(StoreFacts());
  // After a late mount, Regent 0.3.0 has written another incarnation into the identity.
  const bool has_identity =
      folder.complete() && (facts.incarnation == 0 || facts.incarnation == folder.facts()->incarnation);
  if (!has_identity) problem.Update(absl::DataLossError("member/identity does not belong to the store"));
  const raft::LogEnd applied{{facts.counters.applied_term}, {facts.counters.applied_index}};
  absl::StatusOr<storage::RecoveredLog> log = ReadLogEnds(files, folder);
  if (log.ok() && store.ok()) {
    if (absl::Status fits = CheckLogFitsStore(applied, *log); !fits.ok()) log = std::move(fits);
  }
  problem.Update(log.status());
  problem.Update(RecordedDamage(files, storage::ParentOf(folder.store_path())));
  if (problem.ok() && !options.is_aside) return std::nullopt;
  REGENT_RETURN_IF_ERROR(store.status());
  const raft::LogEnd end = log.ok() ? raft::LogEnd{log->last_term, log->last_index} : applied;
  if (end.index == raft::Index{}) return absl::DataLossError("the store " + folder.store_path() + " is empty");
  return StrandedStore{.path = folder.store_path(),
                       .problem = std::string(problem.message()),
                       .has_identity = has_identity,
                       .sound_log = log.ok() ? folder.wal_path() : "",
                       .end = end,
                       .revision = facts.counters.revision,
                       .known = NewestKnownEntry(files, folder)};
}

absl::Status CheckLogFitsStore(raft::LogEnd applied, const storage::RecoveredLog& log) {
  REGENT_RETURN_IF_ERROR(CheckAgainstStore(applied.index, log));
  if (applied.term <= log.last_term) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the store has applied an entry of term ", applied.term.value,
                                          ", but the log ends in term ", log.last_term.value,
                                          ": the log is older than the store's last recovery"));
}

raft::LogEnd NewestKnownEntry(storage::Files& files, const storage::DataFolder& folder) {
  raft::LogEnd newest;
  for (const storage::AppliedEntry& entry : storage::ReadAppliedFile(files, folder.applied_path()))
    newest = std::max(newest, {{entry.term}, {entry.index}});
  return newest;
}

std::string MissingWritesText(raft::LogEnd end, raft::LogEnd known) {
  const std::string text = absl::StrCat("The data ends at term ", end.term.value, ", index ", end.index.value);
  if (known.index > end.index) {
    return absl::StrCat(text, ", but the cluster had reached index ", known.index.value,
                        ". Acknowledged writes between them are missing, and perhaps later ones.");
  }
  return text +
         ". Later writes are missing, if there were any: those of the last minute before a crash, and those that "
         "other members accepted after this one had stopped.";
}

}  // namespace regent::server
