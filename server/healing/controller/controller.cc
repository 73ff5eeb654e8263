#include "server/healing/controller/controller.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/healing/health/member_health.h"
#include "server/healing/placement/availability.h"
#include "server/healing/placement/pair.h"

namespace regent::server {
namespace {

constexpr Duration kInterval = std::chrono::seconds(1);
constexpr size_t kChangesMax = 5;  // of voters, in this time:
constexpr Duration kChangesIn = std::chrono::minutes(10);
constexpr int kClientGoesFirst = 10;  // E after a client has changed the members
constexpr Duration kUnstartedMax = std::chrono::minutes(10);
constexpr Duration kRemoveAgain = std::chrono::seconds(10);  // if a removal has failed

// True if the choice follows from what operators and clients requested. That happens only as often as they act.
bool IsRequested(Why why) { return why == Why::kDrained || why == Why::kMoreVoters || why == Why::kFewerVoters; }

bool SameIds(const std::map<uint64_t, bool>& one, const std::map<uint64_t, bool>& other) {
  return std::equal(one.begin(), one.end(), other.begin(), other.end(),
                    [](const auto& a, const auto& b) { return a.first == b.first; });
}

std::string FindBusyLeader(const Controller::Observation& seen) {
  if (seen.view.leader == raft::kNobody) return "there is no leader";
  return seen.settled ? "" : "another change of the members is in progress";
}

}  // namespace

Controller::Controller(Loop& loop, const NodeOptions& options, std::function<Observation()> observe, Actions actions)
    : loop_(loop),
      options_(options),
      observe_(std::move(observe)),
      actions_(std::move(actions)),
      clock_(options.heartbeat_interval, options.election_timeout) {}

void Controller::Tick() {
  const MonotonicTime now = loop_.Now();
  const Duration asleep = now - clock_.Read(now);
  if (std::exchange(asleep_, asleep) != asleep) woke_at_ = now;
  if (now < next_) return;
  const Observation seen = observe_();
  const bool is_pair = IsPair(seen.view);
  next_ = is_pair ? now : now + kInterval;
  Watch(seen);
  WatchTolerance(seen);
  const Plan plan = seen.leads && (seen.healing || is_pair) ? MakePlan(seen) : Plan();
  if (AwaitsReports(seen, plan) || !seen.leads) return;
  if (!plan.voters.empty() && plan.blocked_by.empty()) return Propose(plan);
  if (seen.healing && seen.settled && !RemoveReplaced(seen)) RemoveUnstarted(seen);
}

// Once the change is in its log, this member cannot go on without the new voters, which may just have lost their power.
bool Controller::AwaitsReports(const Observation& seen, const Plan& plan) {
  const MonotonicTime now = loop_.Now();
  const MonotonicTime since = std::exchange(awaits_reports_since_, std::nullopt).value_or(now);
  if (!plan.needs_reports) return false;
  const auto has_reported = [&](raft::NodeId id) {
    return id == seen.view.leader || std::ranges::find(seen.view.members, id, &MemberView::id)->silence < now - since;
  };
  if (2 * std::ranges::count_if(plan.voters, has_reported) > std::ssize(plan.voters)) return false;
  awaits_reports_since_ = since;
  next_ = now;
  return true;
}

void Controller::Propose(const Plan& plan) {
  api::VotersRequest voters{.why = plan.why};
  for (const raft::NodeId id : plan.voters) voters.ids.push_back(id.value);
  voters.unix_seconds = options_.UnixSeconds();
  if (actions_.propose(voters, plan.with_pact)) LOG(INFO) << "changing the voters: " << plan.why;
}

// ---- the decision --------------------------------------------------------------------------------------------------

Controller::Plan Controller::MakePlan(const Observation& seen) const {
  const auto name = [&seen](raft::NodeId id) { return NameOf(*seen.members, id.value); };
  if (const std::optional<PairChoice> pair = ChoosePair(seen.view)) {
    if (pair->why == PairChoice::Why::kUnchanged) return {};
    return {.voters = pair->voters,
            .why = Describe(seen.view, *pair, name),
            .blocked_by = FindBusyLeader(seen),
            .with_pact = pair->why == PairChoice::Why::kPact,
            .needs_reports = pair->voters.size() == 1};
  }
  const Choice choice = Choose(seen.view, options_.mutants.voters);
  if (choice.why == Why::kUnchanged) return {};
  Plan plan{.voters = choice.voters, .why = Describe(seen.view, choice, name), .blocked_by = FindBlock(seen, choice)};
  plan.needs_reports = plan.blocked_by.empty() && (choice.why == Why::kDrained || choice.why == Why::kFewerVoters);
  return plan;
}

std::string Controller::FindBlock(const Observation& seen, const Choice& choice) const {
  if (!seen.healing) return "healing is off";
  if (std::string busy = FindBusyLeader(seen); !busy.empty()) return busy;
  // A member that failed before or during the sleep is not missed yet. Its last report may be read only now.
  if (woke_at_.has_value() && loop_.Now() - *woke_at_ < (kSilentAfter + 1) * options_.election_timeout) {
    return "the leader has just woken up";
  }
  const Permission permission = MayChange(seen.view, choice, options_.mutants.voters);
  if (!permission.granted()) return std::string(Text(permission.blocked_by));
  if (permission.raises_tolerance) return "";
  const MonotonicTime now = loop_.Now();
  // A client that replaces a member may remove the old one first. Two voters remain, and each write is on both disks.
  // Reducing them to one would end that, so the client gets more time to add the new member. A drain asks for it, though.
  const auto is_drained = [](const MemberView& member) { return member.votes && member.drained; };
  const bool leaves_one = choice.voters.size() == 1 && std::ranges::none_of(seen.view.members, is_drained);
  const Duration client_first = leaves_one ? kUnstartedMax : Duration(kClientGoesFirst * options_.election_timeout);
  if (client_changed_.has_value() && now - *client_changed_ < client_first) {
    return absl::StrCat("a client changed the members less than ",
                        std::chrono::duration_cast<std::chrono::seconds>(client_first).count(), " s ago");
  }
  const bool many = changed_at_.size() >= kChangesMax && now - changed_at_.front() < kChangesIn;
  if (many && !IsRequested(choice.why)) {
    return absl::StrCat("the voters changed ", kChangesMax, " times in the last ", kChangesIn / std::chrono::minutes(1),
                        " minutes");
  }
  return "";
}

// ---- what happened -------------------------------------------------------------------------------------------------

void Controller::Watch(const Observation& seen) {
  const MonotonicTime now = loop_.Now();
  const std::vector<api::VotersRequest>& changes = *seen.changes;
  const auto known =
      newest_change_.has_value() ? std::find(changes.begin(), changes.end(), *newest_change_) : changes.end();
  for (auto change = known; change != changes.begin();) {
    --change;
    if (client_changed_.has_value()) LOG(INFO) << "the voters have changed: " << change->why;
    changed_at_.push_back(now);
  }
  const bool changed = known != changes.begin();
  if (!changes.empty()) newest_change_ = changes.front();
  if (changed_at_.size() > kChangesMax) changed_at_.erase(changed_at_.begin(), changed_at_.end() - kChangesMax);

  for (const api::Member& member : *seen.members) {
    const bool runs = HasStarted(member);
    if (runs || !member.is_learner) unstarted_.erase(member.id);
    if (!runs && member.is_learner) unstarted_.emplace(member.id, now);
  }
  // A new member publishes its name only when it has copied all data, which may take longer than kUnstartedMax.
  for (const MemberView& member : seen.view.members) {
    if (member.reports) unstarted_.erase(member.id.value);
  }
  std::erase_if(unstarted_, [&seen](const auto& one) { return FindMember(*seen.members, one.first) == nullptr; });

  if (!seen.settled) return;
  std::map<uint64_t, bool> members;
  for (const MemberView& member : seen.view.members) members.emplace(member.id.value, member.votes);
  if (ClientChanged(seen, members) || (SameIds(members, members_) && members != members_ && !changed)) {
    client_changed_ = now;
  }
  members_ = std::move(members);
  replaced_.clear();
  for (const api::Member& member : *seen.members) replaced_.insert(member.replaces);
}

// Whether a client has added or removed members. Nodes that join with a token, and the old entries that the controller
// removes, do not count.
bool Controller::ClientChanged(const Observation& seen, const std::map<uint64_t, bool>& members) const {
  if (members_.empty()) return true;  // unknown
  const bool added = std::any_of(members.begin(), members.end(), [&](const auto& one) {
    const api::Member* const member = FindMember(*seen.members, one.first);
    return !members_.contains(one.first) && (member == nullptr || member->key.empty());
  });
  return added || std::any_of(members_.begin(), members_.end(), [&](const auto& one) {
           return !members.contains(one.first) && !replaced_.contains(one.first);
         });
}

void Controller::WatchTolerance(const Observation& seen) {
  if (seen.view.members.size() < 2 || !seen.judged) return;
  const int tolerance = seen.tolerance;
  if (std::exchange(tolerance_, tolerance) == tolerance) return;
  std::string missing;
  for (const MemberView& member : seen.view.members) {
    if (!member.votes || member.able) continue;
    absl::StrAppend(&missing, missing.empty() ? "" : ", ", NameOf(*seen.members, member.id.value));
  }
  const Field spare("failure-tolerance", tolerance), absent("missing-voters", missing);
  if (tolerance > 0) {
    LOG(INFO) << "the cluster is highly available" << spare << absent;
  } else if (tolerance == 0) {
    LOG(WARNING) << "the cluster is not highly available: the next failure of a voter stops it" << spare << absent;
  } else {
    LOG(WARNING) << "the cluster has lost its quorum: too few voters respond and are in sync" << spare << absent;
  }
}

bool Controller::RemoveReplaced(const Observation& seen) {
  const MonotonicTime now = loop_.Now();
  if (now < remove_replaced_at_) return false;
  const auto is = [&seen](uint64_t id, const auto& state) {
    return std::any_of(seen.view.members.begin(), seen.view.members.end(),
                       [&](const MemberView& member) { return member.id.value == id && state(member); });
  };
  for (const api::Member& member : *seen.members) {
    if (member.replaces == 0 || !is(member.id, [](const MemberView& one) { return one.able; })) continue;
    for (const api::Member& old : *seen.members) {
      const bool is_left = is(old.id, [](const MemberView& one) { return one.lost && !one.votes; });
      if (old.id == member.id || (old.name != member.name && old.key != member.key) || !is_left) continue;
      LOG(INFO) << "removing the old entry of a machine that has joined again" << Field("member", member.name)
                << Field("member-id", Hexadecimal(old.id));
      remove_replaced_at_ = now + kRemoveAgain;
      actions_.remove(old.id);
      return true;
    }
  }
  return false;
}

void Controller::RemoveUnstarted(const Observation& seen) {
  const MonotonicTime now = loop_.Now();
  for (auto& [id, since] : unstarted_) {
    if (now - since < kUnstartedMax) continue;
    LOG(WARNING) << "removing a member that was added more than 10 minutes ago and has never started"
                 << Field("member", NameOf(*seen.members, id));
    since = now;  // if this fails, try again much later
    return actions_.remove(id);
  }
}

}  // namespace regent::server
