#include "server/healing/repair/data_comparison.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "glog/logging.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/bootstrap.h"
#include "server/core/membership/find_member.h"
#include "server/healing/health/member_reports.h"

namespace regent::server {
namespace {

constexpr int kFirstSooner = 24;                                // some sites never run for a whole interval
constexpr Duration kAskAgain = std::chrono::milliseconds(500);  // a member that was behind

}  // namespace

DataComparison::DataComparison(Replica& replica, Proposer& proposer, Reads& reads, const Directory& directory,
                               const Leadership& leadership, const HistoryGuard& history)
    : replica_(replica),
      proposer_(proposer),
      reads_(reads),
      directory_(directory),
      leadership_(leadership),
      history_(history),
      self_(replica.options.member_id),
      questions_(replica,
                 [this](uint64_t member, const HashAnswer& answer) {
                   if (member == self_) return OnAnswer(self_, answer);
                   replica_.seams.transport.Tell({member}, answer);
                 }),
      last_number_(proposer.random().Next()),
      next_(replica.seams.raft_loop.Now() + replica.options.comparison.interval),
      next_for_healing_(replica.seams.raft_loop.Now() + replica.options.comparison.healing_interval / kFirstSooner),
      next_look_(replica.seams.raft_loop.Now() + replica.options.comparison.compaction_interval) {}

// ---- when to compare -----------------------------------------------------------------------------------------------

void DataComparison::BeforeServing(Loop::Task serve) {
  const bool has_data = replica_.shown_before.last_index > kBootstrapIndex;
  if (!replica_.options.comparison.at_start || !has_data || directory_.view()->members.size() < 2) return serve();
  LOG(INFO) << "comparing this member's data with that of the other members, before it serves clients";
  replica_.seams.raft_loop.Post([this, serve = std::move(serve)]() mutable {
    serve_ = std::move(serve);
    if (!round_.has_value()) Begin();
  });
}

void DataComparison::Tick() {
  LeaveIfRecorded();
  const bool due = IsDue();  // on every member, so that a new leader continues the intervals
  if (round_.has_value()) return Continue();
  if (replica_.stopping.load()) return;
  if (serve_) return Begin();  // the last attempt has failed
  is_due_ = (is_due_ || due) && leadership_.leads() && !IsAlarmActive() && !replica_.driver.Alone();
  if (is_due_ && replica_.seams.raft_loop.Now() >= questions_.pause_until()) Begin();
}

bool DataComparison::IsAlarmActive() const {
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  return std::any_of(cluster->alarms.begin(), cluster->alarms.end(),
                     [](const api::AlarmMember& alarm) { return alarm.alarm == api::AlarmType::kCorrupt; });
}

bool DataComparison::IsDue() {
  const ComparisonOptions& options = replica_.options.comparison;
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  bool due = false;
  if (options.interval > Duration::zero() && now >= next_) {
    next_ = now + options.interval;
    due = true;
  }
  if (options.interval == Duration::zero() && options.healing_interval > Duration::zero() && now >= next_for_healing_) {
    next_for_healing_ = now + options.healing_interval;
    due = directory_.view()->healing && replica_.driver.configuration().voters.size() >= 3;
  }
  if (options.compaction_interval > Duration::zero() && now >= next_look_) {
    next_look_ = now + options.compaction_interval;
    const int64_t compacted = replica_.seams.state_machine.view()->compacted().value;
    due = std::exchange(seen_compaction_, compacted) != compacted || due;
  }
  return due;
}

// ---- the hashes ----------------------------------------------------------------------------------------------------

void DataComparison::Begin() {
  const std::shared_ptr<const storage::View> view = replica_.seams.state_machine.view();
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  is_due_ = false;
  round_.emplace(Round{
      .question = {.number = ++last_number_, .revision = view->revision().value, .compacted = view->compacted().value},
      .begun = now,
      .missing = {{self_, now}}});
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  for (const api::Member& member : cluster->members) round_->missing.emplace(member.id, now);
  Continue();
}

void DataComparison::Continue() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  for (auto& [member, ask_at] : round_->missing) {
    if (!CanAnswer(member)) ask_at = now;  // the end of its process or of the connection loses the question
    if (now < ask_at || !CanAnswer(member)) continue;
    ask_at = MonotonicTime::max();
    if (!Ask(member)) ask_at = now;
  }
  if (IsComplete(now)) Finish();
}

bool DataComparison::CanAnswer(uint64_t member) const {
  return member == self_ || replica_.seams.transport.ConnectedSince({member}).has_value();
}

bool DataComparison::Ask(uint64_t member) {
  if (member != self_) return replica_.seams.transport.Tell({member}, round_->question);
  questions_.Add(self_, round_->question);
  return true;
}

void DataComparison::OnNote(raft::NodeId from, const PeerNote& note) {
  if (const auto* answer = std::get_if<HashAnswer>(&note)) OnAnswer(from.value, *answer);
  if (const auto* question = std::get_if<HashQuestion>(&note)) questions_.Add(from.value, *question);
}

void DataComparison::OnAnswer(uint64_t member, const HashAnswer& answer) {
  if (!round_.has_value() || answer.number != round_->question.number || !round_->missing.contains(member)) return;
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (answer.outcome == HashAnswer::Outcome::kBehind) {
    round_->missing[member] = now + kAskAgain;
    return;
  }
  if (member == self_ && serve_ && answer.outcome == HashAnswer::Outcome::kFailed) {
    round_.reset();  // for example, the revision was compacted: Tick begins with a newer one
    return;
  }
  round_->missing.erase(member);
  round_->answers.emplace(member, answer);
  // The others may have slower disks. Clients wait for a member that starts, but nothing waits for a regular comparison.
  if (member == self_) {
    const MonotonicTime patience = serve_ ? now + (now - round_->begun) : questions_.pause_until();
    round_->until = patience + replica_.options.request_timeout();
  }
  Continue();
}

// A running member is connected within an election timeout.
bool DataComparison::IsComplete(MonotonicTime now) const {
  if (round_->missing.contains(self_)) return false;
  if (round_->missing.empty() || now >= round_->until) return true;
  if (now < round_->begun + replica_.options.election_timeout) return false;
  return std::none_of(round_->missing.begin(), round_->missing.end(),
                      [this](const auto& one) { return CanAnswer(one.first); });
}

// ---- the result ----------------------------------------------------------------------------------------------------

void DataComparison::Finish() {
  Round round = *std::exchange(round_, std::nullopt);
  const auto may_conflict = [this](const auto& one) {
    return one.first != self_ && !history_.MayOverwrite({one.first});
  };
  if (!serve_) std::erase_if(round.answers, may_conflict);
  LogLeftOut(round);
  if (serve_) return JudgeOwn(round);
  // Afterwards, everything is applied here that the others had applied when they answered.
  reads_.WaitLinearizable(MonotonicTime::max(), [this, round = std::move(round)](const absl::Status& status) mutable {
    if (!status.ok()) return;
    const std::shared_ptr<const storage::View> view = replica_.seams.state_machine.view();
    const NewestRevisions newest{.revision = view->revision().value, .compacted = view->compacted().value};
    replica_.seams.raft_loop.Post([this, round = std::move(round), newest] { JudgeAll(round, newest); });
  });
}

void DataComparison::JudgeOwn(const Round& round) {
  Loop::Task serve = std::exchange(serve_, nullptr);
  const std::set<uint64_t> different = FindDifferentMembers(round.answers, directory_.view()->members.size(),
                                                            NewestRevisions(), replica_.options.mutants);
  const bool unclear = different.contains(kWholeCluster);
  if (!unclear && !different.contains(self_)) {
    LOG(INFO) << "found no difference from the data of the other members" << Field("hashes", HashText(round));
    return replica_.seams.apply_loop.Post(std::move(serve));
  }
  const std::string_view advice =
      unclear
          ? "too few members answer to tell which data is right: start the other members first, or replace the "
            "member that is wrong"
          : "most members have other data: remove this member from the cluster, and add it again with an empty data "
            "directory";
  // The first part is etcd's text.
  const std::string why = absl::StrCat(Hexadecimal(self_), " found data inconsistency with peers (", HashText(round),
                                       "); ", std::string(advice));
  if (FindReplaceable(round, NewestRevisions()) != self_) return replica_.options.on_fatal(why);
  RecordDifference(self_, round, [this, why](const absl::Status& status) {
    if (!status.ok()) replica_.options.on_fatal(why);
  });
}

// An alarm for a member that was removed in the meantime would stop all writes without a reason.
void DataComparison::JudgeAll(Round round, const NewestRevisions& newest) {
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  std::erase_if(round.answers, [&](const auto& one) { return FindMember(cluster->members, one.first) == nullptr; });
  const std::set<uint64_t> different =
      FindDifferentMembers(round.answers, cluster->members.size(), newest, replica_.options.mutants);
  if (different.empty()) {
    LOG(INFO) << "compared the data of the members: no differences" << Field("revision", round.question.revision)
              << Field("hashes", HashText(round));
    return;
  }
  if (const std::optional<uint64_t> member = FindReplaceable(round, newest)) {
    return RecordDifference(*member, round, [](const absl::Status& status) {
      LOG_IF(WARNING, !status.ok()) << "failed to record the difference: " << status;
    });
  }
  LOG(ERROR) << "the members have different data: raising the alarm CORRUPT"
             << Field("revision", round.question.revision) << Field("hashes", HashText(round));
  for (const uint64_t member : different) RaiseAlarm(member);
}

std::optional<uint64_t> DataComparison::FindReplaceable(const Round& round, const NewestRevisions& newest) const {
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  if (!replica_.options.repairs_itself || !cluster->healing) return std::nullopt;
  const std::optional<uint64_t> member =
      FindOutvotedMember(round.answers, replica_.driver.configuration().voters, newest, replica_.options.mutants);
  for (const api::IncidentRequest& incident : cluster->incidents) {
    if (incident.kind == api::IncidentRequest::Kind::kDifference && incident.member_id != member) return std::nullopt;
  }
  return member;
}

void DataComparison::RecordDifference(uint64_t member, const Round& round,
                                      absl::AnyInvocable<void(absl::Status)> done) {
  const api::IncidentRequest incident{.kind = api::IncidentRequest::Kind::kDifference,
                                      .member_id = member,
                                      .name = NameOf(directory_.view()->members, member),
                                      .unix_seconds = replica_.options.UnixSeconds()};
  LOG(ERROR) << "the data of one member differs from that of the majority: it is replaced"
             << Field("member", incident.name) << Field("revision", round.question.revision)
             << Field("hashes", HashText(round));
  proposer_.ProposeOwn(incident, 0, std::move(done));
}

void DataComparison::LeaveIfRecorded() {
  const bool is_recorded = directory_.view()->HasIncident(self_);
  if (!is_recorded || !replica_.options.repairs_itself || std::exchange(has_left_, true)) return;
  replica_.options.on_event(Damaged{Damage::kUniqueData, "the data of this node differs from that of the majority"});
}

void DataComparison::RaiseAlarm(uint64_t member) {
  const api::AlarmRequest raise{
      .action = api::AlarmAction::kActivate, .member_id = member, .alarm = api::AlarmType::kCorrupt};
  proposer_.ProposeOwn(raise, 0, [this, member](const absl::Status& status) {
    LOG_IF(WARNING, !status.ok()) << "failed to raise the alarm CORRUPT: " << status;
    // New members copy the leader's data, so a leader that differs lets another member lead.
    if (member == self_) replica_.HandOver([] {});
  });
}

void DataComparison::LogLeftOut(const Round& round) const {
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  std::string names;
  for (const api::Member& member : cluster->members) {
    const auto answer = round.answers.find(member.id);
    if (answer != round.answers.end() && answer->second.outcome == HashAnswer::Outcome::kDone) continue;
    absl::StrAppend(&names, names.empty() ? "" : ", ", NameOf(cluster->members, member.id));
  }
  if (names.empty()) return;
  LOG(WARNING) << "the comparison of the members' data leaves some out: they are not connected, are behind, have "
                  "compacted the revision, or may have writes that the cluster has lost"
               << Field("members", names);
}

// "m1 8c3fa1b2, m2 8c3fa1b2": members and their hashes. Only those with the same compacted revision can be compared.
std::string DataComparison::HashText(const Round& round) const {
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  std::string text;
  for (const auto& [member, answer] : round.answers) {
    if (answer.outcome != HashAnswer::Outcome::kDone) continue;
    absl::StrAppend(&text, text.empty() ? "" : ", ", NameOf(cluster->members, member), " ", Hexadecimal(answer.hash));
    if (answer.revision < round.question.revision) absl::StrAppend(&text, " ends at revision ", answer.revision);
    if (answer.compacted != round.question.compacted) absl::StrAppend(&text, " compacted at ", answer.compacted);
  }
  return text;
}

}  // namespace regent::server
