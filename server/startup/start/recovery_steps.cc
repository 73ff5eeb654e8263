#include "server/startup/start/recovery_steps.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/config/version.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/time_text.h"
#include "server/core/membership/bootstrap.h"
#include "server/healing/history/history_rules.h"
#include "server/startup/restore/new_node.h"
#include "server/startup/restore/stranded_store.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/applied_file.h"
#include "storage/log/log_restart.h"

namespace regent::server {

// ---- with a sound log ----------------------------------------------------------------------------------------------

void RecoverySteps::AskVoters(StepDone done) {
  absl::StatusOr<std::vector<api::Member>> members =
      StoredMembers(*opened_.log, *opened_.state_machine, opened_.recovered);
  if (!members.ok()) return done(members.status());
  std::erase_if(*members, [](const api::Member& member) { return member.is_learner || member.awaits_vote; });
  const size_t voters = members->size();
  CountSilent(*std::move(members), [this, voters, done = std::move(done)](size_t silent) mutable {
    // A majority that responded when the operator decided has no log that it may elect.
    const size_t too_few = std::max(voters / 2, opened_.folder->VotersAtRecoveryRequest());
    facts_.voters = voters > 1 && voters - silent > too_few ? StoredVoters::kMostRespond : StoredVoters::kMostAreSilent;
    done(absl::OkStatus());
  });
}

void RecoverySteps::CountSilent(std::vector<api::Member> members, absl::AnyInvocable<void(size_t)> done) {
  const storage::NodeFacts own = *state_.found.owner;
  std::erase_if(members, [&own](const api::Member& member) { return member.id == own.identity.node_id; });
  const auto is_silent = [own](const absl::StatusOr<ClusterMembers>& known) {
    return !RefuseForeignList(known, own.identity.cluster_id, own.origin).ok();
  };
  AskAllForMembers(state_.host.questions(), members, MemberListTimeout(state_.settings), state_.loop,
                   [is_silent, done = std::move(done)](const MemberLists& lists) mutable {
                     done(static_cast<size_t>(std::ranges::count_if(lists, is_silent)));
                   });
}

// The request is removed last. After a crash, the next start repeats everything, which changes nothing that is complete. A
// request that cannot be carried out is removed, too.
absl::Status RecoverySteps::Recover() {
  absl::Status forced = Force(NewRecovery());
  if (!forced.ok() && !absl::IsFailedPrecondition(forced)) return forced;
  REGENT_RETURN_IF_ERROR(opened_.folder->RemoveRecoveryRequest());
  return forced;
}

absl::Status RecoverySteps::DropRequest(std::string_view why) {
  LOG(WARNING) << "an unfinished regent recover is not carried out: " << why;
  return opened_.folder->RemoveRecoveryRequest();
}

absl::Status RecoverySteps::ContinueAlone() {
  facts_.has_forced = true;
  return Force(std::nullopt);
}

Recovery RecoverySteps::NewRecovery() const { return {std::string(kRegentVersion), state_.unix_seconds()}; }

absl::Status RecoverySteps::Force(const std::optional<Recovery>& recovery, LaterHistory later) {
  api::Member self{.id = opened_.facts.identity.node_id, .name = state_.settings.name};
  self.peer_urls = UrlTexts(state_.settings.initial_advertise_peer_urls);
  const auto is_later = [&log = opened_.recovered](const storage::AppliedEntry& entry) {
    return entry.member == kShownEntry || entry.member == kOvertakingEntry ||
           raft::LogEnd{{entry.term}, {entry.index}} > raft::LogEnd{log.last_term, log.last_index};
  };
  if (std::ranges::any_of(storage::ReadAppliedFile(files_, opened_.folder->applied_path()), is_later))
    later = LaterHistory::kShown;
  REGENT_ASSIGN_OR_RETURN(
      const std::vector<uint64_t> dropped,
      ForceNewCluster(*opened_.log, *opened_.state_machine, self, &opened_.recovered, recovery, later));
  // The operator accepts that entries are lost.
  REGENT_RETURN_IF_ERROR(storage::WriteAppliedFile(files_, opened_.folder->applied_path(), {}));
  std::string ids;
  for (const uint64_t id : dropped) ids += (ids.empty() ? "" : " ") + Hexadecimal(id);
  if (recovery.has_value()) {
    LOG(WARNING) << "regent recover: this member continues the cluster alone"
                 << Field("member-id", Hexadecimal(self.id)) << Field("removed", ids)
                 << Field("last-index", opened_.recovered.last_index.value);
    return absl::OkStatus();
  }
  LOG(WARNING) << (dropped.empty() ? "--force-new-cluster: this member is the only one already"
                                   : "--force-new-cluster: THIS MEMBER IS A CLUSTER OF ITS OWN NOW; the others are "
                                     "removed for ever, never start them again, add new ones instead")
               << "; start it without the flag from now on" << Field("member-id", Hexadecimal(self.id))
               << Field("removed", ids) << Field("last-index", opened_.recovered.last_index.value);
  return absl::OkStatus();
}

// ---- with only a store ---------------------------------------------------------------------------------------------

void RecoverySteps::Salvage(StepDone done) {
  absl::StatusOr<SoundStore> store = ReadStore();
  if (!store.ok()) return done(store.status());
  if (facts_.recovery != RecoveryWish::kRecent) return done(ContinueWithStore(store->applied));
  FindObjection(store->members,
                [this, applied = store->applied, done = std::move(done)](const std::string& why) mutable {
                  state_.declined.clear();
                  done(why.empty() ? ContinueWithStore(applied) : Decline(why));
                });
}

absl::Status RecoverySteps::Decline(const std::string& why) {
  const int64_t requested_at = *state_.found.recovery_requested;
  REGENT_RETURN_IF_ERROR(DropRequest(why));
  state_.declined = "The regent recover of " + TimeText(requested_at) + " was not carried out, because " + why;
  state_.parts.on_declined(requested_at, state_.declined);
  return absl::OkStatus();
}

// A member without a leader is no obstacle, because this store may be newer than its log. A member that was recovered a moment ago
// gives no member list to those that it has removed, but it tells them its history. With etcd's flags, there is only the list.
void RecoverySteps::FindObjection(std::vector<api::Member> members, absl::AnyInvocable<void(std::string)> done) {
  struct Inquiry {
    size_t unanswered = 0, voters = 0, responding_voters = 0;
    std::vector<api::Member> without_history = {};
    std::string objection = {};
    absl::AnyInvocable<void(std::string)> done = nullptr;
  };
  const storage::NodeFacts own = *state_.found.owner;
  const auto votes = [](const api::Member& member) { return !member.is_learner && !member.awaits_vote; };
  const auto inquiry = std::make_shared<Inquiry>(
      Inquiry{.voters = static_cast<size_t>(std::ranges::count_if(members, votes)), .done = std::move(done)});
  std::erase_if(members, [&own](const api::Member& member) { return member.id == own.identity.node_id; });
  if (members.empty()) return inquiry->done("");
  inquiry->unanswered = members.size();
  const auto finish = [inquiry](size_t silent) {
    if (silent < inquiry->without_history.size()) inquiry->objection = "another member runs: stop it first";
    if (inquiry->responding_voters > inquiry->voters / 2) inquiry->objection = "most voters respond";
    inquiry->done(inquiry->objection);
  };
  const HistorySummary question{.cluster_id = own.identity.cluster_id,
                                .origin = own.origin,
                                .node_id = own.identity.node_id,
                                .name = own.name,
                                .is_spare = true};
  for (const api::Member& member : members) {
    const auto hear = [=, this](const std::optional<HeardHistorySummary>& heard) {
      const HistorySummary other = heard.value_or(HeardHistorySummary()).summary;
      if (other.cluster_id != question.cluster_id || other.origin != question.origin || other.is_spare) {
        inquiry->without_history.push_back(member);
      } else {
        inquiry->responding_voters += votes(member) ? 1 : 0;
        if (other.has_leader || other.continued_without.has_value())
          inquiry->objection = "the cluster already continues on " + member.name;
      }
      if (--inquiry->unanswered == 0) CountSilent(inquiry->without_history, finish);
    };
    state_.host.questions().AskForHistory(member, question, 3 * MemberListTimeout(state_.settings), state_.loop, hear);
  }
}

absl::StatusOr<RecoverySteps::SoundStore> RecoverySteps::ReadStore() {
  state_.CloseData();
  storage::DataFolder& folder = *opened_.folder;
  if (absl::Status read = folder.Read(); absl::IsInternal(read)) return read;  // the survey has reported damage
  const bool has_store = folder.complete() && folder.has_store() && files_.Exists(folder.store_path()).value_or(false);
  if (!has_store || PLANTED(state_.parts.mutants.recovery_needs_log)) return state_.Problem();
  REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine,
                          state_.parts.open_engine(folder.store_path(), folder.store_generation()));
  REGENT_ASSIGN_OR_RETURN(const auto store, storage::StateMachine::Open(std::move(engine), state_.parts.state_machine));
  SoundStore sound{{store->applied_term(), store->applied()}, store->Members()};
  // A store that was never flushed names no members.
  if (sound.members.empty())
    sound.members = state_.found.member_file.value_or(std::nullopt).value_or(MemberFile()).peers;
  return sound;
}

absl::Status RecoverySteps::ContinueWithStore(raft::LogEnd applied) {
  const storage::NodeFacts owner = *state_.found.owner;
  absl::Status opened = opened_.folder->Read();
  const bool lacks_log = !opened.ok();
  if (!lacks_log) opened = state_.OpenData(owner);
  if (lacks_log || absl::IsDataLoss(opened)) {
    REGENT_RETURN_IF_ERROR(RestartLog(applied, opened));
    opened = state_.OpenData(owner);
  }
  REGENT_RETURN_IF_ERROR(opened);
  REGENT_RETURN_IF_ERROR(Force(NewRecovery(), LaterHistory::kShown));
  const std::string member = layout::MemberFolder(state_.data_dir);
  for (const char* name : {layout::kDamage, layout::kRecovery}) {
    REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(member, name)));
    REGENT_RETURN_IF_ERROR(files_.SyncFolder(member));
  }
  state_.CloseData();
  facts_.stage = Stage::kLocked;
  facts_.repair = Repair::kNotAsked;
  facts_.has_forced = true;
  return absl::OkStatus();
}

absl::Status RecoverySteps::RestartLog(raft::LogEnd applied, const absl::Status& why) {
  state_.CloseData();
  if (applied.index == raft::Index{}) return why;  // there is no data at all
  const raft::LogEnd known = NewestKnownEntry(files_, *opened_.folder);
  LOG(WARNING) << "this member continues without its log. " << MissingWritesText(applied, known)
               << Field("error", std::string(why.message()));
  if (!state_.found.damage.has_value() || state_.found.damage->kind == DamageRecord::Kind::kSuspect) {
    REGENT_RETURN_IF_ERROR(WriteDamageRecord(files_, layout::MemberFolder(state_.data_dir),
                                             {DamageRecord::Kind::kUseless, "this member has lost its log"}));
  }
  storage::LogOptions options = state_.parts.log;
  options.seed = ~state_.seed;
  return storage::RestartLog(files_, opened_.folder->wal_path(), state_.found.owner->identity, options, applied,
                             known.term);
}

}  // namespace regent::server
