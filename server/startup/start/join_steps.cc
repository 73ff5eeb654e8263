#include "server/startup/start/join_steps.h"

#include <chrono>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/random.h"
#include "server/core/membership/find_member.h"
#include "server/startup/start/joining_node.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

std::string RollErrors(const RollCall& roll) {
  std::string errors;
  for (const absl::StatusOr<RollAnswer>& answer : roll) {
    if (!answer.ok()) errors.append(errors.empty() ? "" : "; ").append(std::string(answer.status().message()));
  }
  return errors;
}

// Whether a member leaves a trace outside its data directory. Without one, a machine whose data disk is not mounted looks
// like a new machine.
bool HasMemberFileOutside(const Settings& settings) {
  const auto normal = [](const std::string& folder) {
    std::error_code ignored;
    return (std::filesystem::absolute(folder, ignored) / "").lexically_normal().string();
  };
  return !settings.member_file_dir.empty() &&
         !normal(settings.member_file_dir).starts_with(normal(DataDirectory(settings)));
}

bool IsFounderFrom(const ClusterFile& file, const storage::NodeFacts& member) {
  return !member.restored && member.identity.cluster_id == FoundedClusterId(file, member.identity.node_id);
}

}  // namespace

// ---- the cluster of --initial-cluster ------------------------------------------------------------------------------

// Asks all members, because one of them may not know yet what the others know.
void JoinSteps::AskPeers(StepDone done) {
  absl::StatusOr<Enrolment> own = NewCluster(settings_, state_.incarnation());
  if (!own.ok()) return done(own.status());
  std::erase_if(own->members, [this](const api::Member& member) { return member.name == settings_.name; });
  AskAllForMembers(state_.host.questions(), own->members, MemberListTimeout(settings_), state_.loop,
                   [this, own = own->facts, done = std::move(done)](const MemberLists& lists) mutable {
                     const absl::StatusOr<NamedPeers> peers = EvaluateNamedPeers(own, lists);
                     facts_.peers = peers.value_or(NamedPeers::kNotAsked);
                     done(peers.status());
                   });
}

absl::Status JoinSteps::Create() {
  REGENT_ASSIGN_OR_RETURN(const Enrolment created, NewCluster(settings_, state_.incarnation()));
  if (settings_.self_healing) REGENT_RETURN_IF_ERROR(state_.RenewKey());
  facts_.has_enrolled = true;
  return state_.OpenData(created.facts, created.members);
}

void JoinSteps::JoinNamed(StepDone done) {
  const absl::StatusOr<NamedCluster> named = FindNamedCluster(settings_);
  if (!named.ok()) return done(named.status());
  state_.host.questions().AskForMembers(
      {.peer_urls = named->other_peer_urls}, MemberListTimeout(settings_), state_.loop,
      [this, named = *named, done = std::move(done)](const absl::StatusOr<ClusterMembers>& existing) mutable {
        done(Join(JoinNamedCluster(settings_, state_.incarnation(), named, existing)));
      });
}

// ---- with a token or a key -----------------------------------------------------------------------------------------

void JoinSteps::JoinWithToken(StepDone done) {
  const absl::StatusOr<std::optional<ClusterFile>> file = ReadClusterFile(settings_.join);
  if (!file.ok()) return done(file.status());
  if (file->has_value()) return JoinWithFile(**file, std::move(done));
  StopWaiting();
  const absl::StatusOr<JoinTarget> target = ReadJoinTarget(settings_);
  const absl::Status renewed = target.ok() ? state_.RenewKeyToJoin(target->token.issuer_key) : target.status();
  if (!renewed.ok()) return done(renewed);
  state_.join_client.AskMember(
      *target, JoinClient::Retries::kFull,
      [this, done = std::move(done)](absl::StatusOr<JoinAnswer> answer) mutable { done(JoinAnew(std::move(answer))); });
}

// If neither cluster answers, the next step is the same.
void JoinSteps::JoinEither(StepDone done) {
  if (was_answered_) return JoinAsSuccessor(std::move(done));
  state_.join_client.AskWithToken(
      JoinClient::Retries::kBrief, [this, done = std::move(done)](absl::StatusOr<JoinAnswer> answer) mutable {
        if (answer.ok()) return done(JoinAnew(std::move(answer)));
        LOG(WARNING) << "the new token of --join is not accepted, so this node asks the members in its member file"
                     << Field("error", std::string(answer.status().message()));
        JoinAsSuccessor(std::move(done));
      });
}

// The cluster lets a former member return once. If that was interrupted for too long, or the member that it asks is lost,
// the node needs a token.
void JoinSteps::Return(StepDone done) {
  state_.join_client.AskMember(found_.returning->target, JoinClient::Retries::kFull,
                               [this, done = std::move(done)](absl::StatusOr<JoinAnswer> answer) mutable {
                                 if (answer.ok() || !facts_.has_token) return done(Join(std::move(answer)));
                                 state_.join_client.AskWithToken(
                                     JoinClient::Retries::kFull,
                                     [this, done = std::move(done)](absl::StatusOr<JoinAnswer> second) mutable {
                                       done(Join(std::move(second)));
                                     });
                               });
}

void JoinSteps::JoinAsSuccessor(StepDone done) {
  AskCluster(
      found_.is_spare ? "this node has no data" : "this node has no data. If its disk is not mounted yet, mount it",
      [this, done = std::move(done)](absl::StatusOr<std::optional<JoinAnswer>> answer) mutable {
        done(answer.ok() && answer->has_value() ? Succeed(**std::move(answer)) : answer.status());
      });
}

void JoinSteps::AskCluster(const std::string& why, Agreed done) {
  if (const absl::Status restored = state_.RestoreKey(); !restored.ok()) return done(restored);
  state_.join_client.AskUntilAgreed(**found_.member_file, why,
                                    [this, done = std::move(done)](absl::StatusOr<JoinAnswer> answer) mutable {
                                      was_answered_ = answer.ok();
                                      if (absl::IsAborted(answer.status())) return done(StayOutAsClone());
                                      done(answer.ok() ? std::optional(*std::move(answer)) : std::nullopt);
                                    });
}

// Otherwise, a clone would take the place of the original at its next reboot.
absl::Status JoinSteps::StayOutAsClone() {
  const DamageRecord clone{DamageRecord::Kind::kUseless,
                           "this machine is a copy of a running member, and stays out of the cluster. To add it, use "
                           "regent join --move-data-aside"};
  REGENT_RETURN_IF_ERROR(WriteDamageRecord(files_, layout::MemberFolder(state_.data_dir), clone));
  REGENT_RETURN_IF_ERROR(RemoveMemberFile(files_, settings_));
  return absl::FailedPreconditionError(clone.what);
}

// ---- with a cluster file -------------------------------------------------------------------------------------------

// A member file shows that this machine has had data, which may be on a disk that is not mounted. But if the file belongs
// to unfinished data, CreateAlone was interrupted, and the cluster has never run.
void JoinSteps::JoinWithFile(const ClusterFile& file, StepDone done) {
  const bool is_untouched = facts_.remembered == Remembered::kNothing && facts_.contents == Contents::kNothing;
  const bool has_no_cluster = (is_untouched || facts_.contents == Contents::kUnfinished) && !facts_.expects_cluster &&
                              HasMemberFileOutside(settings_);
  ++rolls_;
  if (!has_no_cluster || (waiting_ != nullptr && waiting_->file_hash() != file.Hash())) StopWaiting();
  if (has_no_cluster && waiting_ == nullptr) {
    absl::StatusOr<std::unique_ptr<WaitingPort>> port = WaitingPort::Open(
        settings_, state_.parts, state_.metrics, file.Hash(), Random(state_.seed + rolls_).Next() | 1);
    if (!port.ok()) return done(port.status());
    waiting_ = *std::move(port);
  }
  state_.obstacle = waits_for_;
  CallRoll(file, RollTimeout(settings_, rolls_), state_.host.questions(), state_.loop,
           [this, file, done = std::move(done)](RollCall roll) mutable {
             OnRollCall(file, std::move(roll), std::move(done));
           });
}

void JoinSteps::OnRollCall(const ClusterFile& file, RollCall roll, StepDone done) {
  FoundingDecision decision =
      DecideOnRollCall(file, waiting_ == nullptr ? 0 : waiting_->process(), last_roll_, roll, state_.parts.mutants);
  if (GrantsCreation(file, decision, roll)) decision.kind = FoundingDecision::Kind::kCreate;
  last_roll_ = std::move(roll);
  if (decision.kind == FoundingDecision::Kind::kWait) {
    if (waiting_ != nullptr) waiting_->SetFirst(WaitingProcess(last_roll_[0]));
    if (HasMemberFileOutside(settings_)) return Pause({decision.why, decision.awaits_machines}, std::move(done));
    return Pause({"this node finds no member of " + file.name +
                  " at the listed addresses. If the cluster exists, mount the data disks, or start a member. To "
                  "create the cluster, restart each listed machine with --member-file-dir, a directory that is not "
                  "on its data disk"},
                 std::move(done));
  }
  StopWaiting();
  if (decision.kind == FoundingDecision::Kind::kRefuse) return done(absl::FailedPreconditionError(decision.why));
  if (decision.kind == FoundingDecision::Kind::kCreate) return done(CreateAlone(file));
  // This machine has begun a cluster on its data disk, and has created another one while that disk was not mounted.
  if (facts_.contents == Contents::kUnfinished) {
    facts_.repair = Repair::kAgreed;
    return done(absl::OkStatus());
  }
  // Nobody may be there to start this machine again, so it also waits after a refusal. The name of a reinstalled machine,
  // for example, is free only after some seconds.
  if (const absl::Status renewed = state_.RenewKeyToJoin(file.Hash()); !renewed.ok()) return done(renewed);
  const JoinTarget& member = decision.members[rolls_ % decision.members.size()];
  state_.join_client.AskMember(
      member, JoinClient::Retries::kNew,
      [this, address = NodeText(member), done = std::move(done)](absl::StatusOr<JoinAnswer> answer) mutable {
        if (answer.ok()) return done(JoinAnew(std::move(answer)));
        const std::string advice =
            ". If regent status on " + address +
            " shows no quorum, and the other voters were reinstalled or lost, run regent recover there";
        Pause({std::string(answer.status().message()) + (absl::IsUnavailable(answer.status()) ? advice : "")},
              std::move(done));
      });
}

// Answers `regent create`, unless the next roll call must decide. Returns whether this machine creates the cluster.
bool JoinSteps::GrantsCreation(const ClusterFile& file, const FoundingDecision& decision, const RollCall& roll) {
  if (!creation_.has_value()) creation_ = state_.parts.take_creation_request();
  if (!creation_.has_value()) return false;
  absl::Status allowed =
      absl::FailedPreconditionError("this node no longer waits for other machines: see regent status");
  if (decision.kind == FoundingDecision::Kind::kWait && waiting_ != nullptr)
    allowed = CheckCreationWithout(creation_->absent, file, waiting_->process(), last_roll_, roll);
  if (absl::IsAborted(allowed)) return false;
  LOG_IF(WARNING, allowed.ok()) << "regent create leaves out listed machines" << Field("absent", creation_->absent);
  std::exchange(creation_, std::nullopt)->done(allowed);
  return allowed.ok();
}

void JoinSteps::Pause(const Obstacle& why, StepDone done) {
  constexpr std::chrono::milliseconds kBetweenRollCalls{500};
  LOG_IF(WARNING, why.text != waits_for_.text) << "waiting for the machines of the cluster file"
                                               << Field("reason", why.text) << Field("error", RollErrors(last_roll_));
  state_.obstacle = waits_for_ = why;
  state_.loop.PostAfter(kBetweenRollCalls, [done = std::move(done)]() mutable { done(absl::OkStatus()); });
}

// Many sites have the same addresses, so the IDs are not derived from them. An interrupted attempt has stored its IDs already.
// The member file comes before the data is complete, so that a machine with a late data disk never overlooks its cluster.
// It comes after the IDs, because a member file without any data would make the next start wait for that data.
absl::Status JoinSteps::CreateAlone(const ClusterFile& file) {
  if (found_.owner.has_value() && !IsFounderFrom(file, *found_.owner)) {
    facts_.repair = Repair::kAgreed;  // the interrupted attempt had another file, and its cluster has never run
    return RemoveMemberFile(files_, settings_);
  }
  LOG(INFO) << "no machine of the cluster file has a cluster: creating it" << Field("cluster-name", file.name);
  REGENT_RETURN_IF_ERROR(state_.RenewKey());
  const uint64_t node_id =
      found_.owner.has_value() ? found_.owner->identity.node_id : Random(state_.seed ^ 0x666f756e64).Next() | 1;
  storage::NodeFacts facts{.identity = {.cluster_id = FoundedClusterId(file, node_id), .node_id = node_id},
                           .name = settings_.name};
  facts.incarnation = state_.incarnation();
  REGENT_RETURN_IF_ERROR(opened_.folder->Claim(facts));
  RememberNewMember({.cluster_id = facts.identity.cluster_id, .member_id = facts.identity.node_id});
  facts_.has_enrolled = true;
  return state_.OpenData(facts, {{.id = facts.identity.node_id,
                                  .name = settings_.name,
                                  .peer_urls = UrlTexts(settings_.initial_advertise_peer_urls)}});
}

// Any other member must ignore the file, which may be that of another site.
std::vector<api::SettingRequest> JoinSteps::SettingsOfFounding() const {
  const std::optional<ClusterFile> file = ReadClusterFile(settings_.join).value_or(std::nullopt);
  return file.has_value() && IsFounderFrom(*file, opened_.facts) ? FirstSettings(*file)
                                                                 : std::vector<api::SettingRequest>();
}

// ---- what follows from an answer -----------------------------------------------------------------------------------

// A member file is outdated only now that a cluster has accepted the token.
absl::Status JoinSteps::JoinAnew(absl::StatusOr<JoinAnswer> answer) {
  REGENT_RETURN_IF_ERROR(answer.status());
  if (const std::optional<MemberFile> former = found_.member_file.value_or(std::nullopt)) {
    opened_.was_spare = found_.is_spare && former->cluster_id == answer->cluster_id && former->origin == answer->origin;
    REGENT_RETURN_IF_ERROR(RemoveMemberFile(files_, settings_));
    found_.member_file = std::optional<MemberFile>();
    facts_.remembered = Remembered::kNothing;
  }
  return Join(std::move(answer));
}

// The member file changes before the identity, which would otherwise outdate it.
absl::Status JoinSteps::Succeed(JoinAnswer answer) {
  if (answer.is_spare) return RememberSpare(answer);
  opened_.was_spare =
      found_.is_spare || (found_.owner.has_value() && found_.owner->identity.node_id == answer.member_id);
  if (found_.owner.has_value() && found_.owner->identity.node_id != answer.member_id) {
    facts_.repair = Repair::kAgreed;  // an earlier attempt took too long, and received nothing
    return absl::OkStatus();
  }
  REGENT_RETURN_IF_ERROR(DeleteReplacedData(files_, settings_, DeleteWhen::kSpaceIsShort));
  MemberFile file = **found_.member_file;
  // An answer has no Member::replaces, but it lists a predecessor until its successor runs.
  const bool was_retired = FindMember(answer.members, file.node_id) == nullptr;
  if (file.node_id != answer.member_id && !was_retired && !found_.is_spare) CountRepair(state_.unix_seconds(), file);
  REGENT_RETURN_IF_ERROR(Remember(std::move(file), answer));
  return Join(std::move(answer));
}

absl::Status JoinSteps::Join(absl::StatusOr<JoinAnswer> answer) {
  REGENT_RETURN_IF_ERROR(answer.status());
  if (answer->is_spare) return RememberSpare(*answer);
  // From now on, any member can answer this node, not only the one that has issued its token.
  const bool is_new = facts_.remembered == Remembered::kNothing && !found_.returning.has_value();
  if (is_new && (!found_.owner.has_value() || found_.owner->identity.node_id == answer->member_id))
    RememberNewMember(*answer);
  const storage::LogIdentity identity{.cluster_id = answer->cluster_id, .node_id = answer->member_id};
  return Join(Enrolment{.facts = {.identity = identity, .name = settings_.name, .origin = answer->origin},
                        .members = std::move(answer->members)});
}

absl::Status JoinSteps::Join(absl::StatusOr<Enrolment> joined) {
  REGENT_RETURN_IF_ERROR(joined.status());
  REGENT_RETURN_IF_ERROR(facts_.contents == Contents::kMember ? RefuseAnotherId(*joined)
                                                              : state_.OpenData(joined->facts));
  opened_.joining = std::move(joined->members);
  facts_.has_enrolled = true;
  return absl::OkStatus();
}

absl::Status JoinSteps::RefuseAnotherId(const Enrolment& joined) {
  const storage::NodeFacts& facts = opened_.facts;
  if (joined.facts.identity == facts.identity) return absl::OkStatus();
  if (!facts_.has_token) {
    return absl::FailedPreconditionError("the data directory belongs to member " + Hexadecimal(facts.identity.node_id) +
                                         ", but --initial-cluster names another one");
  }
  // The cluster has removed the member, for example because it did not run for ten minutes. `regent join` moves the
  // directory aside if it finds the record.
  REGENT_RETURN_IF_ERROR(opened_.folder->RecordRemoval(KeysOf(joined.members)));
  return absl::FailedPreconditionError(
      "the cluster has removed this node before it received any data: run regent join again, or start with an empty "
      "data directory");
}

void JoinSteps::RememberNewMember(const JoinAnswer& answer) {
  if (!RepairsItself(settings_)) return;
  const absl::Status written = Remember({.separate_log = settings_.wal_dir.empty() ? 0u : 1u,
                                         .private_key = state_.host.key().Read(),
                                         .token = TokenDigest(settings_)},
                                        answer);
  LOG_IF(WARNING, !written.ok()) << "cannot write the member file: " << written;
}

absl::Status JoinSteps::RememberSpare(const JoinAnswer& answer) {
  MemberFile file = found_.member_file.value_or(std::nullopt).value_or(MemberFile());
  file.private_key = state_.host.key().Read();
  // A new token may lead to a new cluster with the same ID.
  if (std::exchange(file.token, TokenDigest(settings_)) != TokenDigest(settings_)) file.history = {};
  return Remember(std::move(file), answer);
}

absl::Status JoinSteps::Remember(MemberFile file, const JoinAnswer& answer) {
  if (file.cluster_id != answer.cluster_id || file.origin != answer.origin) file.history = {};
  file.cluster_id = answer.cluster_id;
  file.origin = answer.origin;
  file.node_id = answer.member_id;
  file.role = answer.is_spare ? MemberFile::Role::kSpare : MemberFile::Role::kMember;
  file.incarnation = answer.is_spare && found_.owner.has_value() ? found_.owner->incarnation : state_.incarnation();
  SetPeers(answer.members, file);
  return CommitMemberFile(files_, settings_, file);
}

}  // namespace regent::server
