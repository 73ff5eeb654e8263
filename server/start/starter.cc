#include "server/start/starter.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/config/version.h"
#include "server/members/bootstrap.h"
#include "server/members/history_rules.h"
#include "server/peer/fetch_members.h"
#include "server/peer/peer_urls.h"
#include "server/restore/new_node.h"
#include "server/restore/take_over.h"
#include "server/runtime/json_log.h"
#include "server/runtime/random.h"
#include "server/start/forced_cluster.h"
#include "server/start/joining_node.h"
#include "server/start/open_data.h"
#include "server/start/survey.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/stored_mode.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kLockRetry{50};  // as in etcd
constexpr std::chrono::seconds kLockReport{5};

uint64_t DrawIncarnation(uint64_t seed) { return Random(seed ^ 0x666f6c646572).Next() | 1; }

// A new data directory gets a random incarnation. So does one from before incarnations existed, which was not lost.
uint64_t IncarnationOf(const storage::DataFolder& folder, uint64_t seed) {
  const bool known = folder.facts().has_value() && folder.facts()->incarnation != 0;
  return known ? folder.facts()->incarnation : DrawIncarnation(seed);
}

absl::Status WarnOfUnknownNames(const storage::DataFolder& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, folder.UnknownNames());
  LOG_IF(WARNING, !names.empty())
      << "the data directory is new, but it contains files that are not Regent's: check that --data-dir is right"
      << Field("data-dir", folder.places().data) << Field("files", absl::StrJoin(names, " "));
  return absl::OkStatus();
}

// For DataFolder::Open: like etcd, waits for the process that uses the data directory, and logs that regularly.
std::function<bool(const std::string&)> WaitForLock(const std::string& data_dir, const Pause& pause) {
  if (pause == nullptr) return nullptr;
  return [=, waited = std::chrono::milliseconds(0)](const std::string& lock) mutable {
    if (waited % kLockReport == std::chrono::milliseconds(0)) {
      LOG(WARNING) << "waiting for another process to release the data directory" << Field("data-dir", data_dir)
                   << Field("lock", lock) << Field("waited", std::to_string(waited / std::chrono::seconds(1)) + "s");
    }
    waited += kLockRetry;
    return pause(kLockRetry, "another process uses the data directory " + data_dir);
  };
}

// An error of the file system names only the path and the reason.
absl::Status WithAdvice(const absl::Status& status) {
  if (!absl::IsPermissionDenied(status) && !absl::IsNotFound(status)) return status;
  return absl::Status(status.code(), std::string(status.message()) + kDirectoryAdvice);
}

// Carries out --force-new-cluster or `regent recover`. Log and store must be open.
absl::Status Force(const Settings& settings, const std::optional<Recovery>& recovery, NodeStorage& opened) {
  api::Member self{.id = opened.facts.identity.node_id, .name = settings.name};
  for (const Url& url : settings.initial_advertise_peer_urls) self.peer_urls.push_back(url.text);
  const bool was_shown = std::ranges::any_of(
      storage::ReadAppliedFile(*opened.files, opened.folder->applied_path()),
      [](const auto& entry) { return entry.member == kShownEntry || entry.member == kOvertakingEntry; });
  REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> dropped,
                          ForceNewCluster(*opened.log, *opened.state_machine, self, &opened.recovered, recovery,
                                          was_shown ? LaterHistory::kShown : LaterHistory::kNone));
  // The operator accepts that entries are lost.
  REGENT_RETURN_IF_ERROR(storage::WriteAppliedFile(*opened.files, opened.folder->applied_path(), {}));
  std::string ids;
  for (const uint64_t id : dropped) ids += (ids.empty() ? "" : " ") + Hexadecimal(id);
  if (recovery.has_value()) {
    LOG(WARNING) << "regent recover: this member continues the cluster alone"
                 << Field("member-id", Hexadecimal(self.id)) << Field("removed", ids)
                 << Field("last-index", opened.recovered.last_index.value);
    return absl::OkStatus();
  }
  LOG(WARNING) << (dropped.empty() ? "--force-new-cluster: this member is the only one already"
                                   : "--force-new-cluster: THIS MEMBER IS A CLUSTER OF ITS OWN NOW; the others are "
                                     "removed for ever, never start them again, add new ones instead")
               << "; start it without the flag from now on" << Field("member-id", Hexadecimal(self.id))
               << Field("removed", ids) << Field("last-index", opened.recovered.last_index.value);
  return absl::OkStatus();
}

}  // namespace

uint64_t Starter::incarnation() const { return IncarnationOf(*opened_.folder, seed_); }

absl::Status Starter::Run() {
  const std::vector<std::string> earlier_names = files_.List(data_dir_).value_or(std::vector<std::string>());
  for (StartStep step = StartStep::kLock; step != StartStep::kRun && step != StartStep::kServeAsSpare;) {
    found_ = Survey(files_, settings_);
    UpdateFacts(found_, settings_, unix_seconds(), facts_);
    step = NextStep(facts_);
    absl::Status done = CarryOut(step);
    if (done.ok()) continue;
    if (facts_.stage < Stage::kPrepared) return WithAdvice(done);
    const absl::Status removed = RemoveFailedStart(earlier_names);
    LOG_IF(WARNING, !removed.ok()) << "the failed start leaves files in the data directory: " << removed;
    return done;
  }
  return absl::OkStatus();
}

// Some supervisors pass the flags for joining only while the data directory is empty. Without them, the next start would begin a
// new cluster. The key of a join with a token stays, because the cluster may have registered it. REQUIRES: the locks are held.
absl::Status Starter::RemoveFailedStart(const std::vector<std::string>& earlier_names) {
  const Surveyed found = Survey(files_, settings_);
  if (found.contents != Contents::kNothing || found.damage.has_value()) return absl::OkStatus();
  const bool keeps_key = facts_.has_token || facts_.remembered != Remembered::kNothing || found.returning.has_value();
  for (const std::string_view name : {layout::kControlSocket, layout::kMode, layout::kFixtures}) {
    if (std::ranges::count(earlier_names, name) > 0 || (keeps_key && name == layout::kFixtures)) continue;
    REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(data_dir_, name)));
  }
  REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(opened_.folder->wal_path(), layout::kLock)));
  for (const std::string& folder : {layout::DefaultLogFolder(data_dir_), opened_.folder->snap_path()})
    files_.RemoveEmptyFolder(folder).IgnoreError();  // if one remains, so does member/
  REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(layout::MemberFolder(data_dir_), layout::kLock)));
  REGENT_RETURN_IF_ERROR(files_.RemoveEmptyFolder(layout::MemberFolder(data_dir_)));
  return files_.SyncFolder(data_dir_);
}

absl::Status Starter::CarryOut(StartStep step) {
  const TakeOverOptions take_over{data_dir_, settings_.wal_dir, settings_.name, DrawIncarnation(seed_)};
  switch (step) {
    case StartStep::kRefuse:
      return Problem();
    case StartStep::kTakeOver:
      return TakeOverEtcd(files_, parts_.open_engine, take_over);
    case StartStep::kFinishTakeOver:
      return FinishTakeOver(files_, take_over);
    case StartStep::kLock:
      return Lock();
    case StartStep::kMoveAside:
      return MoveAside();
    case StartStep::kDiscardMemberFile:
      return RemoveMemberFile(files_, settings_);
    case StartStep::kCopyStore:
      return CopyStore();
    case StartStep::kAskForRepair:
      return AskForRepair();
    case StartStep::kDropSuspicion:
      LOG(WARNING) << "no repair is possible now, so this member continues until it meets the damage again";
      return files_.Remove(layout::In(layout::MemberFolder(data_dir_), layout::kDamage));
    case StartStep::kPrepare:
      return Prepare();
    case StartStep::kOpen:
      return Reopen();
    case StartStep::kRemoveTakeOverRemains:
      return RemoveTree(files_, layout::In(data_dir_, layout::kTakingOver));
    case StartStep::kAskPeers:
      return AskPeers();
    case StartStep::kCreate:
      return Create();
    case StartStep::kJoinNamed:
      return Join(JoinNamedCluster(settings_, incarnation(), parts_.ask_member));
    case StartStep::kJoinWithToken:
      return JoinAnew(JoinWithToken(settings_, parts_.pause));
    case StartStep::kJoinEither:
      return JoinEither();
    case StartStep::kJoinAsSuccessor:
      return JoinAsSuccessor();
    case StartStep::kReturn:
      return Join(AskToJoinAgain());
    case StartStep::kEndReturn:
      return RemoveReturnRequest(files_, data_dir_);
    case StartStep::kAskVoters:
      return AskVoters();
    case StartStep::kRecover:
      return Recover();
    case StartStep::kDropRecovery:
      LOG(WARNING) << "an unfinished regent recover is not carried out: "
                   << (facts_.recovery == RecoveryWish::kOld ? "it was requested too long ago" : "most voters respond");
      return opened_.folder->RemoveRecoveryRequest();
    case StartStep::kContinueAlone:
      facts_.has_forced = true;
      return Force(settings_, std::nullopt, opened_);
    case StartStep::kGiveUpData:
      return GiveUpData();
    case StartStep::kServeAsSpare:
      opened_.member_file = *found_.member_file;
      opened_.is_spare = true;
      LOG_IF(WARNING, facts_.forces) << "--force-new-cluster has no effect: a spare has no data";
      return found_.returning.has_value() ? RemoveReturnRequest(files_, data_dir_) : absl::OkStatus();
    case StartStep::kRun:
      opened_.member_file = found_.member_file.value_or(std::nullopt);
      LOG_IF(WARNING, facts_.forces && !facts_.has_forced) << "--force-new-cluster has no effect: there is no data yet";
  }
  return absl::OkStatus();
}

absl::Status Starter::Lock() {
  opened_.folder = std::make_unique<storage::DataFolder>(
      files_, storage::DataFolderOptions{data_dir_, settings_.wal_dir, WaitForLock(data_dir_, parts_.pause)});
  facts_.stage = Stage::kLocked;
  REGENT_RETURN_IF_ERROR(opened_.folder->TakeLocks());
  parts_.on_locked();
  return absl::OkStatus();
}

absl::Status Starter::MoveAside() {
  using Log = storage::DataFolder::Log;
  const bool repairs = facts_.repair == Repair::kAgreed;
  CloseData();
  REGENT_ASSIGN_OR_RETURN(const std::string aside,
                          opened_.folder->MoveAside(repairs ? Log::kMayBeLost : Log::kExpected));
  LOG_IF(INFO, found_.is_spare) << "this spare keeps its former data until enough other copies are in sync"
                                << Field("moved-to", aside);
  LOG_IF(WARNING, repairs && !found_.is_spare)
      << "the cluster has agreed to repair this node, which joins as a new member" << Field("moved-to", aside);
  LOG_IF(WARNING, !repairs && !found_.is_spare)
      << "the cluster continued without this member, which joins again. Its former data directory is not "
         "needed any more when the node is in sync"
      << Field("moved-to", aside);
  opened_.folder = nullptr;
  facts_ = {};
  return absl::OkStatus();
}

absl::Status Starter::Prepare() {
  REGENT_RETURN_IF_ERROR(opened_.folder->Read());
  REGENT_RETURN_IF_ERROR(opened_.folder->ForgetRemoval());
  facts_.stage = Stage::kPrepared;
  if (!found_.owner.has_value()) REGENT_RETURN_IF_ERROR(WarnOfUnknownNames(*opened_.folder));
  REGENT_RETURN_IF_ERROR(RestoreKey());
  const absl::Status stored = storage::StoreSelfHealing(files_, data_dir_, settings_.self_healing);
  // A member must also start on a full disk, and where it may write only in its own folder.
  if (!absl::IsResourceExhausted(stored) && !absl::IsPermissionDenied(stored)) REGENT_RETURN_IF_ERROR(stored);
  LOG_IF(WARNING, !stored.ok()) << "the data directory cannot remember --self-healing"
                                << Field("error", std::string(stored.message()));
  return absl::OkStatus();
}

absl::Status Starter::Open(const storage::NodeFacts& owner, const std::vector<api::Member>& first_members) {
  opened_.facts = owner;
  opened_.facts.incarnation = incarnation();
  REGENT_RETURN_IF_ERROR(OpenData(parts_, first_members, seed_, metrics_, opened_));
  facts_.stage = opened_.recovered.last_index == raft::Index{} ? Stage::kLogIsEmpty : Stage::kLogHasEntries;
  return absl::OkStatus();
}

absl::Status Starter::Reopen() {
  absl::Status opened = Open(*found_.owner);
  if (opened.ok()) return WarnOfIgnoredCluster(settings_, opened_);
  if (!absl::IsDataLoss(opened)) return opened;
  damage_ = std::move(opened);
  facts_.repair = Repair::kNeeded;
  const bool is_in_log = opened_.log == nullptr || (opened_.state_machine != nullptr &&
                                                    opened_.state_machine->applied() > opened_.recovered.last_index);
  facts_.has_tried_copy = facts_.has_tried_copy || is_in_log;
  return absl::OkStatus();
}

absl::Status Starter::AskPeers() {
  REGENT_ASSIGN_OR_RETURN(facts_.peers, AskNamedPeers(settings_, incarnation(), parts_.ask_member));
  return absl::OkStatus();
}

absl::Status Starter::Create() {
  REGENT_ASSIGN_OR_RETURN(const Enrolment created, NewCluster(settings_, incarnation()));
  facts_.has_enrolled = true;
  return Open(created.facts, created.members);
}

// The cluster lets a former member return once. If that was interrupted for too long, or the member that it asks is lost,
// the node needs a token.
absl::StatusOr<JoinAnswer> Starter::AskToJoinAgain() const {
  absl::StatusOr<JoinAnswer> answer = JoinThrough(settings_, found_.returning->target, parts_.pause);
  if (answer.ok() || absl::IsCancelled(answer.status()) || !facts_.has_token) return answer;
  return JoinWithToken(settings_, parts_.pause);
}

// If neither cluster answers, the next step is the same.
absl::Status Starter::JoinEither() {
  if (was_answered_) return JoinAsSuccessor();
  absl::StatusOr<JoinAnswer> answer = JoinWithToken(settings_, parts_.pause, JoinPatience::kBrief);
  if (answer.ok() || absl::IsCancelled(answer.status())) return JoinAnew(std::move(answer));
  LOG(WARNING) << "the new token of --join is not accepted, so this node asks the members in its member file"
               << Field("error", std::string(answer.status().message()));
  return JoinAsSuccessor();
}

// A member file is outdated only now that a cluster has accepted the token.
absl::Status Starter::JoinAnew(absl::StatusOr<JoinAnswer> answer) {
  REGENT_RETURN_IF_ERROR(answer.status());
  if (const std::optional<MemberFile> former = found_.member_file.value_or(std::nullopt)) {
    opened_.was_spare = found_.is_spare && former->cluster_id == answer->cluster_id && former->origin == answer->origin;
    REGENT_RETURN_IF_ERROR(RemoveMemberFile(files_, settings_));
    found_.member_file = std::optional<MemberFile>();
    facts_.remembered = Remembered::kNothing;
  }
  return Join(std::move(answer));
}

absl::Status Starter::Join(absl::StatusOr<JoinAnswer> answer) {
  REGENT_RETURN_IF_ERROR(answer.status());
  if (answer->is_spare) return RememberSpare(*answer);
  // From now on, any member can answer this node, not only the one that has issued its token.
  const bool is_new = facts_.remembered == Remembered::kNothing && !found_.returning.has_value();
  if (is_new && RepairsItself(settings_) &&
      (!found_.owner.has_value() || found_.owner->identity.node_id == answer->member_id)) {
    const absl::Status written = Remember({.separate_log = settings_.wal_dir.empty() ? 0u : 1u,
                                           .private_key = ReadSelfKey(PeerFixtures(settings_)),
                                           .token = TokenDigest(settings_)},
                                          *answer);
    LOG_IF(WARNING, !written.ok()) << "cannot write the member file: " << written;
  }
  const storage::LogIdentity identity{.cluster_id = answer->cluster_id, .node_id = answer->member_id};
  return Join(Enrolment{.facts = {.identity = identity, .name = settings_.name, .origin = answer->origin},
                        .members = std::move(answer->members)});
}

absl::Status Starter::Join(absl::StatusOr<Enrolment> joined) {
  REGENT_RETURN_IF_ERROR(joined.status());
  REGENT_RETURN_IF_ERROR(facts_.contents == Contents::kMember ? RefuseAnotherId(*joined) : Open(joined->facts));
  opened_.joining = std::move(joined->members);
  facts_.has_enrolled = true;
  return absl::OkStatus();
}

absl::Status Starter::RefuseAnotherId(const Enrolment& joined) {
  const storage::NodeFacts& facts = opened_.facts;
  if (joined.facts.identity == facts.identity) return absl::OkStatus();
  if (!facts_.has_token) {
    return absl::FailedPreconditionError("the data directory belongs to member " + Hexadecimal(facts.identity.node_id) +
                                         ", but --initial-cluster names another one");
  }
  // The cluster has removed the member, for example because it did not run for ten minutes. `regent join` moves the
  // directory aside if it finds the record.
  std::vector<std::string> keys;
  for (const api::Member& member : joined.members) {
    if (!member.key.empty()) keys.push_back(member.key);
  }
  REGENT_RETURN_IF_ERROR(opened_.folder->RecordRemoval(keys));
  return absl::FailedPreconditionError(
      "the cluster has removed this node before it received any data: run regent join again, or start with an empty "
      "data directory");
}

absl::Status Starter::AskVoters() {
  REGENT_ASSIGN_OR_RETURN(const std::vector<api::Member> members,
                          StoredMembers(*opened_.log, *opened_.state_machine, opened_.recovered));
  const storage::NodeFacts& own = opened_.facts;
  size_t voters = 0, responding = 0;
  for (const api::Member& member : members) {
    if (member.is_learner || member.awaits_vote) continue;
    ++voters;
    if (member.id == own.identity.node_id) {
      ++responding;
      continue;
    }
    const absl::StatusOr<ClusterMembers> known = parts_.ask_member(member.peer_urls, member.key);
    responding += known.ok() && known->cluster_id == own.identity.cluster_id && known->origin == own.origin ? 1 : 0;
  }
  // A majority that responded when the operator decided has no log that it may elect.
  const size_t too_few = std::max(voters / 2, opened_.folder->VotersAtRecoveryRequest());
  facts_.voters = voters > 1 && responding > too_few ? StoredVoters::kMostRespond : StoredVoters::kMostAreSilent;
  return absl::OkStatus();
}

// The request is removed last. After a crash, the next start repeats everything, which changes nothing that is complete. A
// request that cannot be carried out is removed, too.
absl::Status Starter::Recover() {
  absl::Status forced = Force(settings_, Recovery{std::string(kRegentVersion), unix_seconds()}, opened_);
  if (!forced.ok() && !absl::IsFailedPrecondition(forced)) return forced;
  REGENT_RETURN_IF_ERROR(opened_.folder->RemoveRecoveryRequest());
  return forced;
}

absl::StatusOr<std::unique_ptr<NodeStorage>> OpenNodeStorage(const Settings& settings, StorageParts parts,
                                                             uint64_t seed, Metrics& metrics) {
  auto opened = std::make_unique<NodeStorage>();
  opened->files = parts.files;
  if (parts.ask_member == nullptr) {
    parts.ask_member = [&settings](const std::vector<std::string>& peer_urls, const std::string& key) {
      return FetchMembers(ParsePeerUrls(peer_urls), PeerTls(settings), PatienceForMemberList(settings), key);
    };
  }
  REGENT_RETURN_IF_ERROR(Starter(settings, std::move(parts), seed, metrics, *opened).Run());
  return opened;
}

}  // namespace regent::server
