#include "server/healing/witness/witness.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/healing/witness/objects.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

constexpr Duration kCheckInInterval = std::chrono::minutes(1);
constexpr Duration kFirstWitnessRetry = std::chrono::milliseconds(500);
constexpr Duration kRaceRetryMax = std::chrono::seconds(4);
constexpr Duration kCheckInRetryMax = std::chrono::seconds(15);
constexpr int kAnsweringBucketAwaited = 60;  // E after the start
constexpr int kRaceIsSlowAfter = 3;          // E
// If a takeover does not succeed, the archive may hold the only copy that outlives the site.
constexpr Duration kUplinkReservedMax = std::chrono::minutes(1);

std::string WitnessProblem(const absl::Status& status) {
  std::string text(status.message());
  if (absl::IsPermissionDenied(status))
    text.insert(std::min(text.find(storage::kServerSays), text.size()),
                ". To replace the key, run regent witness start --credentials FILE");
  return text;
}

absl::Status SendRaceRequest(storage::Bucket& bucket, const std::string& name, bool puts) {
  return puts ? bucket.Put(name, storage::kBidFormat) : bucket.Get(name, kWitnessObjectBytesMax).status();
}

}  // namespace

void Witness::Retries::OnFailure(MonotonicTime now, Duration pause_max) {
  pause = std::clamp(2 * pause, kFirstWitnessRetry, pause_max);
  at = now + pause;
}

Witness::Witness(Replica& replica, Membership& membership, uint64_t seed)
    : replica_(replica),
      membership_(membership),
      self_{replica.options.member_id},
      random_(seed),
      clock_(replica.options.heartbeat_interval, Duration(replica.options.election_timeout) / 2),
      watch_(replica.options.heartbeat_interval, replica.options.election_timeout, replica.seams.raft_loop.Now()),
      line_(replica.options, replica.seams.raft_loop, "witness"),
      trial_(replica, membership.directory, random_.Next()),
      flushed_(storage::WitnessIn(replica.seams.state_machine.Settings())) {
  if (!flushed_.has_value()) return;
  membership_.history.AwaitCheckIns();
  awaits_bucket_since_ = Now();
}

void Witness::Tick() {
  const MonotonicTime now = Now();
  Adopt(membership_.directory.view()->witness);
  WatchPartner(now);
  WatchTakeover(now);
  // A bucket that answers, even slowly or with refusals, may know that this member is an old image.
  const int awaited = line_.has_answered() ? kAnsweringBucketAwaited : kFirstAnswerAwaited;
  if (now - awaits_bucket_since_.value_or(now) >= awaited * replica_.options.election_timeout) InformGuard();
  if (flushed_.has_value() && !replica_.stopping.load()) {
    ConsiderRace(now);
    if (activity_ == Activity::kNone && IsCheckInDue(now) && !ExpectsRace(now)) BeginCheckIn();
    TryPartner(now);
  }
  is_race_slow_ =
      activity_ == Activity::kRace && now - race_begun_at_ >= kRaceIsSlowAfter * replica_.options.election_timeout;
  if (const std::optional<ReportWitness> report = Describe(); std::exchange(reported_, report) != report)
    membership_.reports.Send();
}

void Witness::Stop() {
  line_.Stop();
  trial_.Stop();
}

std::optional<ReportWitness> Witness::Describe() const {
  if (!flushed_.has_value()) return std::nullopt;
  ReportWitness report{.id = flushed_->id,
                       .has_checked_in = known_.has_checked_in,
                       .spent_pact = known_.spent_pact,
                       .has_lost = IsInForce(known_.lost_pact),
                       .is_leaving = membership_.stop_permission.has_asked(),
                       .holds_up_clients = membership_.progress.holds_up_clients()};
  if (is_race_slow_) report.problem = "the bucket answers slowly or not at all, which delays the takeover";
  for (const std::string* problem : {&known_.trial_problem, &known_.race_problem, &known_.problem}) {
    if (!problem->empty()) report.problem = problem->substr(0, kProblemBytesMax);
  }
  const bool is_sole = raft::IsSoleVoter(replica_.driver.configuration(), self_);
  for (const raft::NodeId member : known_.seen) {
    if (known_.has_checked_in && (!is_sole || known_.tried.contains(member))) report.partners.push_back(member);
  }
  return report;
}

// ---- the setting ---------------------------------------------------------------------------------------------------

// Former credentials stay in use until the new ones are flushed.
void Witness::Adopt(const std::optional<storage::WitnessRecord>& applied) {
  if (applied == flushed_) return;
  if (flushed_.has_value() && (!applied.has_value() || applied->id != flushed_->id)) {
    flushed_.reset();
    known_ = {};
    InformGuard();
  }
  if (!applied.has_value() || Now() < flushes_.at || replica_.stopping.load() || std::exchange(is_flushing_, true))
    return;
  replica_.seams.background.Post([this, applied] {
    replica_.seams.raft_loop.Post([this, applied, is_flushed = replica_.seams.state_machine.Flush().ok()] {
      is_flushing_ = false;
      if (!is_flushed) return flushes_.OnFailure(Now(), kCheckInRetryMax);
      if (record() != applied) return;
      flushed_ = applied;
      known_.unstored_access.clear();
      if (passed_.record == applied) known_.tried.insert(passed_.partners.begin(), passed_.partners.end());
      known_.check_in_at = {};
      known_.check_ins = known_.trials = {};
    });
  });
}

void Witness::Prepare(storage::WitnessRecord record, std::vector<uint64_t> others,
                      absl::AnyInvocable<void(absl::StatusOr<storage::WitnessRecord>)> done) {
  replica_.seams.raft_loop.Post(
      [this, record = std::move(record), others = std::move(others), done = std::move(done)]() mutable {
        while (record.id == 0) record.id = static_cast<uint32_t>(random_.Next());
        std::vector<raft::NodeId> members(others.size());
        std::ranges::transform(others, members.begin(), [](uint64_t id) { return raft::NodeId{id}; });
        trial_.Run(record.access, members,
                   [this, record, members, done = std::move(done)](const absl::Status& tried) mutable {
                     if (tried.ok()) passed_ = {record, members};
                     tried.ok() ? done(std::move(record)) : done(tried);
                   });
      });
}

void Witness::UseUnstored(storage::WitnessRecord record) {
  replica_.seams.raft_loop.Post([this, record = std::move(record)] {
    if (!flushed_.has_value() || flushed_->id != record.id) return;
    LOG(WARNING) << "this member uses new credentials for the witness, which the cluster has not stored yet";
    known_.unstored_access = record.access;
    known_.check_in_at = {};
    known_.check_ins = known_.races = {};
    known_.problem = known_.race_problem = "";
  });
}

// A machine may have joined after `regent witness start`.
void Witness::TryPartner(MonotonicTime now) {
  if (!raft::IsSoleVoter(replica_.driver.configuration(), self_)) return known_.trial_problem.clear();
  if (is_trying_ || now < known_.trials.at || !known_.has_checked_in) return;
  const std::vector<raft::NodeId> others = Others(/*only_checked_in=*/true);
  const auto untried = std::ranges::find_if(others, [this](raft::NodeId id) { return !known_.tried.contains(id); });
  if (untried == others.end()) return known_.trial_problem.clear();
  is_trying_ = true;
  trial_.Run(access(), {*untried}, [this, partner = *untried, record = flushed_](const absl::Status& tried) {
    is_trying_ = false;
    if (record != flushed_) return;
    LOG_IF(WARNING, !tried.ok() && known_.trial_problem.empty())
        << "the witness has failed its test: " << tried.message();
    known_.trial_problem = std::string(tried.message());
    if (!tried.ok()) return known_.trials.OnFailure(Now(), kCheckInInterval);
    known_.tried.insert(partner);
    known_.trials = {};
  });
}

// ---- check-ins -----------------------------------------------------------------------------------------------------

// The members whose check-ins matter. With three voters, these are none: the check-ins only hold back older images.
std::vector<raft::NodeId> Witness::Others(bool only_checked_in) const {
  const raft::Configuration& all = replica_.driver.configuration();
  if (all.voters.size() > 2) return {};
  std::set<raft::NodeId> others;
  for (const auto* part : {&all.voters, &all.outgoing_voters, &all.learners}) others.insert(part->begin(), part->end());
  std::erase_if(others, [&](raft::NodeId id) {
    if (id == self_ || !only_checked_in) return id == self_;
    const MemberReports::Judgement member = membership_.reports.Judge(id);
    const std::optional<ReportWitness> report = member.witness();
    return member.state == MemberState::kUnreachable || !report.has_value() || report->id != flushed_->id ||
           !report->has_checked_in;
  });
  return {others.begin(), others.end()};
}

bool Witness::IsCheckInDue(MonotonicTime now) const {
  if (membership_.directory.view()->history.epoch.entry != known_.members_entry) return true;
  if (now < known_.check_ins.at) return false;
  const auto is_seen = [this](raft::NodeId id) { return known_.seen.contains(id); };
  return now >= known_.check_in_at || !known_.has_checked_in ||
         !std::ranges::all_of(Others(/*only_checked_in=*/true), is_seen);
}

CheckInPlan Witness::PlanVisit(std::vector<raft::NodeId> read) const {
  return {.witness = flushed_->id,
          .self = self_,
          .read = std::move(read),
          .known = known_.found,
          .used_number = known_.used_number};
}

// The first visit only reads, because the start waits for its result.
void Witness::BeginCheckIn() {
  const raft::Configuration& configuration = replica_.driver.configuration();
  known_.members_entry = membership_.directory.view()->history.epoch.entry;
  known_.check_in_at = Now() + kCheckInInterval;
  CheckInPlan plan = PlanVisit(Others(/*only_checked_in=*/false));
  if (known_.has_read_own) {
    const RaftDriver::Position own = replica_.driver.applied();
    plan.pact = IsInForce(configuration.pact) ? configuration.pact : 0;
    plan.applied = std::max({membership_.history.newest_applied(), raft::LogEnd{own.term, own.index},
                             known_.members_entry, known_.applied[self_]});
  } else {
    plan.read.push_back(self_);
    plan.may_search = configuration.voters.size() < 3;
  }
  activity_ = Activity::kCheckIn;
  line_.Run(
      access(), [plan](storage::Bucket& bucket) { return CheckIn(bucket, plan); },
      [this, plan, expected = Others(/*only_checked_in=*/true)](const CheckInResult& result) {
        activity_ = Activity::kNone;
        if (flushed_.has_value() && flushed_->id == plan.witness) OnCheckedIn(plan, expected, result);
      });
}

// `expected`: they had checked in before this member began to.
void Witness::OnCheckedIn(const CheckInPlan& plan, const std::vector<raft::NodeId>& expected,
                          const CheckInResult& result) {
  Learn(result);
  if (!awaits_bucket_since_.has_value() || !absl::IsUnavailable(result.status) || !line_.has_answered()) InformGuard();
  if (result.has_bid) known_.spent_pact = plan.pact;
  if (absl::IsAborted(result.status)) {
    known_.check_in_at = {};
    return ConsiderRace(Now());
  }
  known_.has_checked_in = result.status.ok() && plan.applied.has_value();
  known_.has_read_own |= result.status.ok();
  known_.seen.clear();
  for (const auto& [member, record] : result.found) known_.seen.insert(member);
  known_.seen.erase(self_);
  std::string problem = WitnessProblem(result.status);
  for (const raft::NodeId member : expected) {
    if (!problem.empty() || known_.seen.contains(member)) continue;
    problem = "it does not find the check-in of " + NameOf(membership_.directory.view()->members, member.value) +
              ": check that the endpoint leads both to the same storage, and that nothing deletes objects there";
  }
  if (problem.empty()) known_.check_ins = {};
  if (!problem.empty()) known_.check_ins.OnFailure(Now(), kCheckInRetryMax);
  LOG_IF(WARNING, !problem.empty() && known_.problem.empty()) << "this member cannot use the witness: " << problem;
  LOG_IF(INFO, problem.empty() && !known_.problem.empty()) << "this member can use the witness again";
  known_.problem = std::move(problem);
}

void Witness::CheckOut(storage::WitnessRecord former, absl::AnyInvocable<void(absl::Status)> done) {
  replica_.seams.raft_loop.Post([this, former = std::move(former), done = std::move(done)]() mutable {
    const RaftDriver::Position applied = replica_.driver.applied();
    const CheckInPlan plan{.witness = former.id,
                           .self = self_,
                           .read = {self_},
                           .applied = std::max(membership_.history.newest_applied(), {applied.term, applied.index})};
    line_.Run(
        former.access, [plan](storage::Bucket& bucket) { return CheckIn(bucket, plan).status; }, std::move(done));
  });
}

void Witness::Learn(const CheckInResult& result) {
  known_.used_number = std::max(known_.used_number, result.used_number);
  for (const auto& [member, record] : result.found) {
    known_.found[member] = record;
    known_.applied[member] = std::max(known_.applied[member], record.applied);
  }
  const std::vector<raft::NodeId> others = Others(/*only_checked_in=*/false);
  const auto is_former = [&](const auto& one) {
    return one.first != self_ && std::ranges::count(others, one.first) == 0;
  };
  std::erase_if(known_.found, is_former);
  std::erase_if(known_.applied, is_former);
}

// Also ends the history guard's wait after the start.
void Witness::InformGuard() {
  awaits_bucket_since_.reset();
  raft::LogEnd newest;
  for (const auto& [member, applied] : known_.applied) newest = std::max(newest, applied);
  membership_.history.OnCheckIns(PLANTED(replica_.options.mutants.ignores_check_ins) ? raft::LogEnd() : newest);
}

// ---- the race ------------------------------------------------------------------------------------------------------

void Witness::OnMessage(const raft::Message& message) {
  if (raft::PartnerOf(replica_.driver.configuration(), self_) != message.from ||
      message.term.value != replica_.driver.term())
    return;
  const raft::MessageBody& body = message.body;
  const bool is_of_leader =
      std::holds_alternative<raft::Heartbeat>(body) || std::holds_alternative<raft::AppendRequest>(body);
  const bool is_answer =
      std::holds_alternative<raft::HeartbeatReply>(body) || std::holds_alternative<raft::AppendAccepted>(body);
  if (is_of_leader || (is_answer && replica_.driver.role() == raft::Role::kLeader))
    watch_.OnContact(/*leads=*/is_answer, Now());
}

void Witness::WatchPartner(MonotonicTime now) {
  using Partner = PartnerWatch::Partner;
  RaftDriver& driver = replica_.driver;
  const raft::NodeId partner = raft::PartnerOf(driver.configuration(), self_);
  if (partner == raft::kNobody) return watch_.Tick(Partner::kNone, std::nullopt, now);
  const raft::Index persisted = driver.persisted().index;
  std::optional<raft::Index> acknowledged;  // by the partner, if this member leads
  for (const raft::PeerStatus& peer : driver.peers()) {
    if (peer.id == partner) acknowledged = peer.match;
  }
  const raft::Index reached = acknowledged.value_or(driver.committed().index);
  const bool is_connected = replica_.seams.transport.ConnectedSince(partner).has_value();
  watch_.Tick(is_connected ? Partner::kConnected : Partner::kDisconnected,
              reached < persisted ? std::optional(reached) : std::nullopt, now);
  if (!IsInForce(driver.configuration().pact)) return;
  known_.tried.insert(partner);
  // Other leaders wait twice as long, but here a race follows.
  if (acknowledged > persisted && driver.StepAge() >= replica_.options.election_timeout && !driver.has_won()) {
    LOG(WARNING) << "the log's disk does not respond, but that of the partner does: this leader steps down";
    driver.StepDown();
  }
}

// Both machines share the uplink, so it does not matter which of them races.
void Witness::WatchTakeover(MonotonicTime now) {
  const RaftDriver& driver = replica_.driver;
  const bool is_due = IsInForce(driver.configuration().pact) && !driver.has_won() &&
                      (watch_.IsLost({}, now) || driver.StepAge() >= replica_.options.election_timeout);
  takeover_due_at_ = is_due ? std::optional(takeover_due_at_.value_or(now)) : std::nullopt;
  const bool needs_uplink = is_due && now - *takeover_due_at_ < kUplinkReservedMax;
  if (std::exchange(needs_uplink_, needs_uplink) != needs_uplink && replica_.options.on_takeover)
    replica_.options.on_takeover(needs_uplink);
}

bool Witness::IsInForce(uint64_t pact) const {
  return flushed_.has_value() && flushed_->Decides(pact) && replica_.driver.configuration().pact == pact;
}

// Without healing, the history guard would not hold an old image back.
bool Witness::MayRace() const {
  const RaftDriver& driver = replica_.driver;
  const uint64_t pact = driver.configuration().pact;
  if (!IsInForce(pact) || pact == known_.lost_pact || driver.has_won() || !driver.WouldLeadByWin()) return false;
  if (!membership_.history.active() || membership_.stop_permission.has_asked() || replica_.stopping.load())
    return false;
  return driver.StepAge() < replica_.options.election_timeout && !replica_.log.waits_for_space();
}

// Whether a race is due, or will be after a follower's wait for a slow bucket. Check-ins then give way, but only to the
// first attempt, because a race may fail for want of a check-in.
bool Witness::ExpectsRace(MonotonicTime now) const {
  return known_.has_checked_in && known_.races.pause == Duration::zero() && MayRace() && watch_.IsLost({}, now);
}

void Witness::ConsiderRace(MonotonicTime now) {
  if (activity_ == Activity::kCheckIn && ExpectsRace(now)) line_.Interrupt();
  if (activity_ != Activity::kNone) return;
  if (!WantsRace(now)) {
    known_.races = {};
    known_.race_problem.clear();
  } else if (now >= known_.races.at) {
    PrepareRace();
  }
}

void Witness::PrepareRace() {
  const raft::Configuration& configuration = replica_.driver.configuration();
  const CheckInPlan plan = PlanVisit({raft::PartnerOf(configuration, self_), self_});
  activity_ = Activity::kRace;
  race_begun_at_ = Now();
  line_.Run(
      access(), [plan](storage::Bucket& bucket) { return CheckIn(bucket, plan); },
      [this, pact = configuration.pact](CheckInResult result) {
        activity_ = Activity::kNone;
        if (!IsInForce(pact)) return;
        Learn(result);
        InformGuard();
        if (result.found.size() < 2 && !PLANTED(replica_.options.mutants.ignores_check_ins))
          result.status.Update(
              absl::FailedPreconditionError("a check-in is missing, so the bucket may have lost objects"));
        if (!result.status.ok()) return EndRace(pact, Race::Outcome::kFailed, result.status);
        if (!WantsRace(Now())) return;
        LOG(WARNING) << "this member has lost its partner, and asks the witness";
        known_.spent_pact = pact;
        ContinueRace(pact, Race(replica_.options.mutants.race));
      });
}

void Witness::ContinueRace(uint64_t pact, Race race) {
  activity_ = IsInForce(pact) ? Activity::kRace : Activity::kNone;
  if (activity_ == Activity::kNone) return;
  const Race::Request request = race.next();
  const raft::NodeId owner =
      request.kind == Race::Request::Kind::kGetOthers ? raft::PartnerOf(replica_.driver.configuration(), self_) : self_;
  const auto send = [name = BidName(flushed_->id, pact, owner, request.bid),
                     puts = request.kind == Race::Request::Kind::kPutOwn](storage::Bucket& bucket) {
    return SendRaceRequest(bucket, name, puts);
  };
  line_.Run(access(), send, [this, pact, race](const absl::Status& status) mutable {
    const Race::Outcome outcome = race.On(status.ok()                ? Race::Answer::kDone
                                          : absl::IsNotFound(status) ? Race::Answer::kAbsent
                                                                     : Race::Answer::kFailed);
    if (outcome != Race::Outcome::kOpen) return EndRace(pact, outcome, status);
    if (!race.next().pauses || self_ < raft::PartnerOf(replica_.driver.configuration(), self_))
      return ContinueRace(pact, race);
    // The race ends once one member is a request ahead, so only the higher ID pauses, for longer than a request takes.
    // A random part grows with each bid.
    const Duration least = std::max(Duration(replica_.options.election_timeout) / 4, 5 * line_.put_time() / 2);
    const Duration pause =
        least + Duration(static_cast<int64_t>(random_.Next() %
                                              ((race.next().bid - 2) * static_cast<uint64_t>(least.count()) / 2)));
    replica_.seams.raft_loop.PostAfter(pause, [this, pact, race] { ContinueRace(pact, race); });
  });
}

void Witness::EndRace(uint64_t pact, Race::Outcome outcome, const absl::Status& status) {
  activity_ = Activity::kNone;
  if (!IsInForce(pact)) return;
  if (outcome == Race::Outcome::kFailed) {
    LOG_IF(WARNING, known_.race_problem.empty()) << "the witness does not decide: " << status.message();
    known_.race_problem = WitnessProblem(status);
    known_.check_in_at = {};
    return known_.races.OnFailure(Now(), kRaceRetryMax);
  }
  if (outcome == Race::Outcome::kLost) {
    LOG(WARNING) << "the witness has chosen the other member: this one waits for it";
    known_.lost_pact = pact;
    return;
  }
  LOG(WARNING) << "the witness has chosen this member: it continues alone";
  // The win counts only once this member has given up its leader, which may otherwise take two election timeouts.
  const raft::NodeId partner = raft::PartnerOf(replica_.driver.configuration(), self_);
  if (replica_.driver.leader() == partner.value && watch_.IsLost({}, Now())) replica_.driver.PeerGone(partner);
  replica_.driver.Win(pact);
}

}  // namespace regent::server
