// The steps of a start that repair a node (repair.h).
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/members/find_member.h"
#include "server/members/history_rules.h"
#include "server/peer/peer_urls.h"
#include "server/replica/store_copy.h"
#include "server/runtime/json_log.h"
#include "server/start/fetch_store.h"
#include "server/start/open_data.h"
#include "server/start/starter.h"
#include "storage/cluster/healing_records.h"
#include "storage/disk/applied_file.h"

namespace regent::server {

absl::Status Starter::Problem() const {
  if (!found_.problem.ok()) return found_.problem;
  if (facts_.repair == Repair::kNeeded) return damage_;
  if (found_.damage.has_value()) return absl::DataLossError("the store is damaged: " + found_.damage->what);
  const std::string cause = found_.member_file.ok()
                                ? "the data of this node is gone"
                                : absl::StrCat("this node has no data, and its member file is unreadable (",
                                               found_.member_file.status().message(), ")");
  return absl::FailedPreconditionError(
      cause +
      ". It does not begin a new cluster by itself: mount its disk, restore a backup, or use regent join. "
      "To begin a new cluster, run regent init, or delete " +
      MemberFilePaths(settings_));
}

absl::Status Starter::RestoreKey() {
  if (facts_.remembered != Remembered::kNothing && found_.member_file.ok()) {
    REGENT_RETURN_IF_ERROR(RestoreSelfKey(PeerFixtures(settings_), (*found_.member_file)->private_key));
  }
  return EnsurePeerCertificate(settings_);
}

void Starter::CloseData() {
  opened_.state_machine = nullptr;
  opened_.snapshots = nullptr;
  opened_.log = nullptr;
  opened_.recovered = {};
  facts_.stage = std::min(facts_.stage, Stage::kPrepared);
}

// The next steps look at the data again: what looked like damage may have passed.
absl::Status Starter::Postpone(const std::string& why) {
  CloseData();
  facts_.repair = Repair::kPostponed;
  if (why.empty()) return absl::OkStatus();
  LOG(WARNING) << "waiting for a repair" << Field("reason", why);
  for (int i = 0; i < 20; ++i) {
    if (parts_.pause == nullptr || !parts_.pause(std::chrono::milliseconds(500), why)) return absl::CancelledError(why);
  }
  return absl::OkStatus();
}

// nullopt: the cluster has not agreed yet.
absl::StatusOr<std::optional<JoinAnswer>> Starter::AskCluster(const std::string& why) {
  REGENT_RETURN_IF_ERROR(RestoreKey());
  absl::StatusOr<JoinAnswer> answer = AskForNewId(settings_, **found_.member_file, why, parts_.pause);
  was_answered_ = answer.ok();
  if (answer.ok()) return *std::move(answer);
  if (absl::IsUnavailable(answer.status()) && parts_.pause != nullptr) return std::nullopt;
  if (!absl::IsAborted(answer.status())) return answer.status();
  // Otherwise, a clone would take the place of the original at its next reboot.
  const DamageRecord clone{DamageRecord::Kind::kUseless,
                           "this machine is a copy of a running member, and stays out of the cluster. To add it, use "
                           "regent join --move-data-aside"};
  REGENT_RETURN_IF_ERROR(WriteDamageRecord(files_, layout::MemberFolder(data_dir_), clone));
  REGENT_RETURN_IF_ERROR(RemoveMemberFile(files_, settings_));
  return absl::FailedPreconditionError(clone.what);
}

// If anything fails, the node asks for a new ID instead.
absl::Status Starter::CopyStore() {
  facts_.has_tried_copy = true;
  MemberFile file = **found_.member_file;
  const bool is_this_member = file.node_id == found_.owner->identity.node_id;
  if (parts_.pause == nullptr || !is_this_member || RepairDelay(file, unix_seconds()).count() > 0)
    return absl::OkStatus();
  const std::string why(Problem().message());
  LOG(WARNING) << "copying the store of another member" << Field("reason", why);
  REGENT_RETURN_IF_ERROR(RestoreKey());
  CloseData();
  opened_.folder->Read().IgnoreError();  // the survey has reported it
  opened_.facts = *found_.owner;
  absl::Status copied = OpenLog(parts_, seed_ + ++copies_, metrics_, opened_);
  if (copied.ok()) {
    const absl::StatusOr<storage::SnapshotFacts> copy =
        FetchStore(settings_, file, why, parts_, seed_ + 2 * copies_, metrics_, opened_);
    copied = copy.ok() ? AdoptCopy(*copy) : copy.status();
  }
  CloseData();
  if (absl::IsCancelled(copied)) return copied;
  LOG_IF(WARNING, !copied.ok()) << "cannot copy the store" << Field("error", std::string(copied.message()));
  if (!copied.ok()) return absl::OkStatus();
  LOG(WARNING) << "the store is repaired";
  facts_.repair = Repair::kNotAsked;
  CountRepair(unix_seconds(), file);
  WriteMemberFile(files_, settings_, file).IgnoreError();  // the running node writes it again
  return absl::OkStatus();
}

absl::Status Starter::AdoptCopy(const storage::SnapshotFacts& copy) {
  std::vector<raft::TermRun> terms;
  {
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, opened_.snapshots->OpenReceived());
    REGENT_ASSIGN_OR_RETURN(const auto store, storage::StateMachine::Open(std::move(engine), parts_.state_machine));
    terms = storage::TermsIn(store->Settings());
  }
  raft::LogEnd applied{opened_.recovered.base_term, opened_.recovered.base_index};
  for (const storage::AppliedEntry& entry : storage::ReadAppliedFile(files_, opened_.folder->applied_path())) {
    if (entry.member == opened_.facts.identity.node_id && entry.index <= opened_.recovered.last_index.value)
      applied = std::max(applied, {{entry.term}, {entry.index}});
  }
  const std::string member = layout::MemberFolder(data_dir_);
  if (Conflicts(terms, copy.index, applied)) {
    const DamageRecord unique{DamageRecord::Kind::kUnique, "the log has writes that the cluster has lost"};
    REGENT_RETURN_IF_ERROR(WriteDamageRecord(files_, member, unique));
    return absl::FailedPreconditionError(unique.what);
  }
  REGENT_RETURN_IF_ERROR(FitLogToCopy(copy, opened_.recovered, *opened_.log));
  REGENT_RETURN_IF_ERROR(opened_.snapshots->SwitchToReceived().status());
  if (found_.damage.has_value()) REGENT_RETURN_IF_ERROR(files_.Remove(layout::In(member, layout::kDamage)));
  return opened_.folder->RemoveOldStores();
}

absl::Status Starter::AskForRepair() {
  facts_.has_tried_copy = false;
  const MemberFile& file = **found_.member_file;
  const std::string why(Problem().message());
  if (const std::chrono::seconds delay = RepairDelay(file, unix_seconds()); delay.count() > 0) {
    return Postpone(absl::StrCat(why, ". This node was repaired ", file.repairs,
                                 " times lately: replace its disk. The next repair begins in ", delay.count(), " s"));
  }
  REGENT_ASSIGN_OR_RETURN(const std::optional<JoinAnswer> answer, AskCluster(why));
  if (!answer.has_value()) return Postpone("");
  if (answer->is_spare) return RememberSpare(*answer);
  const uint64_t former = found_.owner.has_value() ? found_.owner->identity.node_id : file.node_id;
  if (answer->member_id == former) {
    return Postpone(why +
                    ". This node had not finished joining: it begins again when the cluster gives up waiting for it, "
                    "within ten minutes");
  }
  // If the former member is not listed, `regent recover` may have continued without it.
  const bool is_replaced = FindMember(answer->members, former) != nullptr;
  DamageRecord record{is_replaced ? DamageRecord::Kind::kReplaced : DamageRecord::Kind::kUseless, why};
  if (found_.damage.has_value()) record.kind = std::max(record.kind, found_.damage->kind);
  storage::ReserveFile reserve(files_, opened_.folder->reserve_path(), parts_.reserve);
  reserve.GiveUp();
  REGENT_RETURN_IF_ERROR(WriteDamageRecord(files_, layout::MemberFolder(data_dir_), record));
  facts_.repair = Repair::kAgreed;
  return found_.returning.has_value() ? RemoveReturnRequest(files_, data_dir_) : absl::OkStatus();
}

// The member file changes before the identity, which would otherwise outdate it.
absl::Status Starter::JoinAsSuccessor() {
  REGENT_ASSIGN_OR_RETURN(std::optional<JoinAnswer> answer, AskCluster("this node has no data"));
  if (!answer.has_value()) return absl::OkStatus();
  if (answer->is_spare) return RememberSpare(*answer);
  opened_.was_spare = found_.is_spare;
  if (found_.owner.has_value() && found_.owner->identity.node_id != answer->member_id) {
    facts_.repair = Repair::kAgreed;  // an earlier attempt took too long, and received nothing
    return absl::OkStatus();
  }
  REGENT_RETURN_IF_ERROR(DeleteReplacedData(files_, settings_, DeleteWhen::kSpaceIsShort));
  MemberFile file = **found_.member_file;
  // An answer has no Member::replaces, but it lists a predecessor until its successor runs.
  const bool was_retired = FindMember(answer->members, file.node_id) == nullptr;
  if (file.node_id != answer->member_id && !was_retired && !found_.is_spare) CountRepair(unix_seconds(), file);
  REGENT_RETURN_IF_ERROR(Remember(std::move(file), *answer));
  return Join(*std::move(answer));
}

absl::Status Starter::RememberSpare(const JoinAnswer& answer) {
  MemberFile file = found_.member_file.value_or(std::nullopt).value_or(MemberFile());
  file.private_key = ReadSelfKey(PeerFixtures(settings_));
  // A new token may lead to a new cluster with the same ID.
  if (std::exchange(file.token, TokenDigest(settings_)) != TokenDigest(settings_)) file.history = {};
  return Remember(std::move(file), answer);
}

// The spare deletes data with this record when the cluster has enough copies.
absl::Status Starter::GiveUpData() {
  facts_.repair = Repair::kAgreed;
  const bool is_unique = found_.damage.has_value() && found_.damage->kind == DamageRecord::Kind::kUnique;
  if (!found_.owner.has_value() || is_unique) return absl::OkStatus();
  storage::ReserveFile(files_, opened_.folder->reserve_path(), parts_.reserve).GiveUp();
  return WriteDamageRecord(files_, layout::MemberFolder(data_dir_),
                           {DamageRecord::Kind::kReplaced, "this node has become a spare"});
}

absl::Status Starter::Remember(MemberFile file, const JoinAnswer& answer) {
  if (file.cluster_id != answer.cluster_id || file.origin != answer.origin) file.history = {};
  file.cluster_id = answer.cluster_id;
  file.origin = answer.origin;
  file.node_id = answer.member_id;
  file.role = answer.is_spare ? MemberFile::Role::kSpare : MemberFile::Role::kMember;
  file.incarnation = answer.is_spare && found_.owner.has_value() ? found_.owner->incarnation : incarnation();
  SetPeers(answer.members, file);
  return CommitMemberFile(files_, settings_, file);
}

}  // namespace regent::server
