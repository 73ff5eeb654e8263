#include "server/startup/start/survey.h"

#include "api/contract/status_macros.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/stored_mode.h"

namespace regent::server {
namespace {

constexpr int64_t kRecoverWithinSeconds = 300;  // from `regent recover` to the start that carries it out

// An error makes the directory unusable.
absl::StatusOr<Contents> ContentsWithoutMemberFolder(storage::Files& files, const std::string& data_dir,
                                                     const Surveyed& found) {
  REGENT_ASSIGN_OR_RETURN(const bool is_restoring, files.Exists(layout::In(data_dir, layout::kRestoring)));
  if (is_restoring) {
    return absl::FailedPreconditionError("a restore into the data directory " + data_dir +
                                         " was interrupted: run regent restore again, with the same arguments");
  }
  if (!found.has_take_over_remains) return Contents::kNothing;
  REGENT_ASSIGN_OR_RETURN(const bool is_aside, files.Exists(layout::In(data_dir, layout::kEtcdAside)));
  if (is_aside) return Contents::kEtcdMovedAside;
  return absl::FailedPreconditionError(
      "taking over the data of an etcd server was interrupted, and etcd's files are gone: put them back, or move " +
      layout::In(data_dir, layout::kTakingOver) + " away to start without data");
}

absl::StatusOr<bool> BelongsToEtcd(storage::Files& files, const storage::DataPlaces& places) {
  REGENT_ASSIGN_OR_RETURN(const bool regents,
                          files.Exists(layout::In(layout::MemberFolder(places.data), layout::kIdentity)));
  if (regents) return false;
  REGENT_ASSIGN_OR_RETURN(const bool has_store, storage::HoldsEtcdStore(files, places));
  return has_store ? storage::HoldsEtcdLog(files, places) : false;
}

absl::StatusOr<Contents> FindContents(storage::Files& files, storage::DataFolder& folder, Surveyed& found) {
  const std::string data_dir = folder.places().data;
  REGENT_ASSIGN_OR_RETURN(found.has_member_folder, files.Exists(layout::MemberFolder(data_dir)));
  REGENT_ASSIGN_OR_RETURN(found.has_take_over_remains, files.Exists(layout::In(data_dir, layout::kTakingOver)));
  if (!found.has_member_folder) {
    REGENT_ASSIGN_OR_RETURN(const Contents contents, ContentsWithoutMemberFolder(files, data_dir, found));
    if (contents != Contents::kNothing) return contents;
  }
  REGENT_ASSIGN_OR_RETURN(const bool is_etcds, BelongsToEtcd(files, folder.places()));
  if (is_etcds) return Contents::kEtcd;
  REGENT_RETURN_IF_ERROR(folder.RefuseForeign());
  REGENT_ASSIGN_OR_RETURN(found.returning, ReadReturnRequest(files, data_dir));
  found.problem = folder.Read();
  found.owner = folder.facts();
  if (found.owner.has_value() || found.returning.has_value() || !found.problem.ok()) {
    REGENT_ASSIGN_OR_RETURN(found.is_self_healing, storage::ReadSelfHealing(files, data_dir));
  }
  found.removed_by = folder.RemovedBy().value_or(std::nullopt);  // only a hint: every start finds it out again
  const bool lacks_log = absl::IsFailedPrecondition(found.problem) && folder.complete();
  if (!lacks_log && !folder.has_lost_identity() && !folder.has_lost_store()) REGENT_RETURN_IF_ERROR(found.problem);
  if (folder.complete()) {
    REGENT_ASSIGN_OR_RETURN(found.recovery_requested, folder.RecoveryRequested());
  }
  REGENT_ASSIGN_OR_RETURN(found.damage, ReadDamageRecord(files, layout::MemberFolder(data_dir)));
  if (found.damage.has_value() && found.damage->kind != DamageRecord::Kind::kSuspect)
    return absl::DataLossError(found.damage->what);
  if (lacks_log) {
    // Term and vote show that this is the right directory.
    REGENT_ASSIGN_OR_RETURN(found.has_lost_log, files.Exists(layout::In(folder.wal_path(), layout::kHardStates[0])));
    if (found.has_lost_log)
      return absl::DataLossError("all segments of the log in " + folder.wal_path() + " are missing");
    return Contents::kMemberWithoutLog;
  }
  if (folder.has_lost_identity()) return Contents::kDamaged;
  found.has_sound_log = folder.complete();
  if (folder.has_lost_store()) return Contents::kDamaged;
  if (!folder.complete()) return found.owner.has_value() ? Contents::kUnfinished : Contents::kNothing;
  return Contents::kMember;
}

// A new token may be expired or of the same cluster, so it does not outdate the file.
bool HasNewToken(const Surveyed& found, const MemberFile& file) {
  return found.contents == Contents::kNothing && !found.token.empty() && found.token != file.token;
}

Remembered WhatSpareRemembers(const Surveyed& found, const MemberFile& file, const Settings& settings) {
  if (found.owner.has_value() && found.owner->incarnation != file.incarnation) return Remembered::kAnotherMember;
  if (!IsKeyed(settings)) return Remembered::kNobodyToAsk;
  if (HasNewToken(found, file)) return Remembered::kPeersAndNewToken;
  return file.role == MemberFile::Role::kSpare ? Remembered::kSpare : Remembered::kPeers;
}

Remembered WhatIsRemembered(const Surveyed& found, const Settings& settings) {
  if (found.is_spare) return WhatSpareRemembers(found, **found.member_file, settings);
  if (!RepairsItself(settings)) return Remembered::kNothing;
  if (!found.member_file.ok()) return Remembered::kNobodyToAsk;
  const std::optional<MemberFile>& file = *found.member_file;
  if (!file.has_value()) return Remembered::kNothing;
  if (found.owner.has_value() && found.owner->incarnation != file->incarnation) {
    // A disk that went back to the time before a repair has the data of a predecessor.
    const bool is_same_cluster =
        found.owner->identity.cluster_id == file->cluster_id && found.owner->origin == file->origin;
    if (!is_same_cluster || found.owner->identity.node_id == file->node_id || file->repairs == 0)
      return Remembered::kAnotherMember;
  }
  if (file->peers.empty()) return Remembered::kNobodyToAsk;
  return HasNewToken(found, *file) ? Remembered::kPeersAndNewToken : Remembered::kPeers;
}

}  // namespace

Surveyed Survey(storage::Files& files, const Settings& settings) {
  Surveyed found{.member_file = ReadMemberFile(files, settings)};
  storage::DataFolder folder(files, {.data_dir = DataDirectory(settings), .wal_dir = settings.wal_dir});
  const absl::StatusOr<Contents> contents = FindContents(files, folder, found);
  found.contents = contents.value_or(absl::IsDataLoss(contents.status()) ? Contents::kDamaged : Contents::kUnusable);
  if (!contents.ok()) found.problem = contents.status();
  const std::optional<MemberFile> file = found.member_file.value_or(std::nullopt);
  if (!file.has_value()) return found;
  found.token = TokenDigest(settings);
  found.is_spare = file->role != MemberFile::Role::kMember;
  if (found.is_spare && !found.owner.has_value()) found.is_self_healing = true;
  // A log that was elsewhere may only be unmounted, or the flag may be wrong.
  if (found.contents == Contents::kMemberWithoutLog && file->separate_log == 0 && settings.wal_dir.empty()) {
    found.contents = Contents::kDamaged;
    found.has_lost_log = true;
    found.problem = absl::DataLossError("the log in " + folder.wal_path() + " is missing");
  }
  return found;
}

void UpdateFacts(const Surveyed& found, const Settings& settings, int64_t unix_seconds, StartFacts& facts) {
  facts.contents = found.contents;
  facts.has_take_over_remains = found.has_take_over_remains;
  facts.remembered = WhatIsRemembered(found, settings);
  facts.is_suspect = found.damage.has_value();
  facts.has_sound_log = found.has_sound_log;
  facts.returning = Returning::kNo;
  if (found.returning.has_value()) {
    const bool names_owner = found.owner.has_value() && found.owner->identity.node_id == found.returning->former_id;
    facts.returning = names_owner ? Returning::kNamesOwner : Returning::kNamesFormerOwner;
  }
  facts.recovery = RecoveryWish::kNone;
  if (const std::optional<int64_t> at = found.recovery_requested) {
    // A request from the future has an unknown age: the clock was reset since.
    const bool is_recent = *at >= unix_seconds - kRecoverWithinSeconds && *at <= unix_seconds + kRecoverWithinSeconds;
    facts.recovery = is_recent ? RecoveryWish::kRecent : RecoveryWish::kOld;
  }
  facts.has_token = !settings.join.empty();
  facts.expects_cluster = settings.initial_cluster_state == "existing";
  facts.forces = settings.force_new_cluster;
}

}  // namespace regent::server
