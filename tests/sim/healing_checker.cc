#include "tests/sim/healing_checker.h"

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "raft/configuration.h"
#include "storage/cluster/cluster_rows.h"
#include "tests/sim/membership_change.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;

// A member is missed after 3 s without a report. Clocks differ by 5 %, and reports arrive up to 80 ms late.
constexpr Duration kUnnoticed = milliseconds(3600);
constexpr Duration kReadyAfter = milliseconds(4500);  // 5 s on the fastest clock, less some delay
constexpr size_t kOptimisationsMax = 5;
constexpr Duration kOptimisationsIn = std::chrono::minutes(9);  // on the fastest clock, 10 minutes are 9.5

size_t LargestOdd(size_t number) { return number == 0 ? 0 : number - 1 + number % 2; }

std::string Text(const std::vector<raft::NodeId>& nodes) {
  std::string text;
  for (const raft::NodeId node : nodes) absl::StrAppend(&text, text.empty() ? "m" : ", m", node.value);
  return text;
}

}  // namespace

void HealingChecker::OnUp(uint64_t id) {
  Presence& machine = machines_[id];
  const MonotonicTime now = scheduler_.now();
  if (machine.since != MonotonicTime()) machine.absence = now - machine.since;
  machine.up = true;
  machine.since = now;
  machine.paused_from = machine.paused_until = MonotonicTime();
}

void HealingChecker::OnDown(uint64_t id) {
  Presence& machine = machines_[id];
  if (!std::exchange(machine.up, false)) return;
  machine.since = scheduler_.now();
}

void HealingChecker::OnPause(uint64_t id, Duration duration) {
  Presence& machine = machines_[id];
  const MonotonicTime now = scheduler_.now();
  if (now >= machine.paused_until) machine.paused_from = now;
  machine.paused_until = std::max(machine.paused_until, now + duration);  // pauses can overlap
}

bool HealingChecker::MayRun(uint64_t id) const {
  const auto machine = machines_.find(id);
  if (machine == machines_.end()) return false;
  const MonotonicTime now = scheduler_.now();
  const Presence& presence = machine->second;
  const bool paused = now < presence.paused_until && now - presence.paused_from > kUnnoticed;
  return presence.up ? !paused : now - presence.since <= kUnnoticed;
}

// A short restart interrupts nothing, because the others do not notice it. Nor does a leader that was paused meanwhile.
bool HealingChecker::HasRunForLong(uint64_t id, uint64_t leader) const {
  if (!MayRun(id)) return false;
  const Presence& machine = machines_.at(id);
  if (!machine.up || scheduler_.now() - machine.since >= kReadyAfter) return true;
  if (machine.absence == Duration::max()) return false;
  const Presence& observer = machines_.at(leader);
  const Duration paused =
      std::min(machine.since, observer.paused_until) - std::max(machine.since - machine.absence, observer.paused_from);
  return machine.absence - std::max(paused, Duration::zero()) <= kUnnoticed;
}

size_t HealingChecker::CountRunning(const Nodes& nodes) const {
  return static_cast<size_t>(std::count_if(nodes.begin(), nodes.end(), [this](auto id) { return MayRun(id.value); }));
}

// A change is checked when its entry is sent for the first time, which is when it is proposed. If the leader lost its
// quorum in this moment, the entry may be sent only by the next leader, long after the decision.
void HealingChecker::OnSend(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr) return;
  for (const raft::Entry& entry : append->entries) {
    if (entry.type != raft::EntryType::kConfiguration) continue;
    if (!checked_.emplace(entry.term, entry.index).second || entry.term != message.term) continue;
    const std::optional<MembershipChange> change = MembershipChangeIn(entry);
    const auto* voters = change.has_value() ? std::get_if<api::VotersRequest>(&change->command.body) : nullptr;
    if (voters != nullptr) CheckChange(message.from.value, change->configuration, *voters);
  }
}

void HealingChecker::CheckChange(uint64_t leader, const raft::Configuration& configuration,
                                 const api::VotersRequest& change) {
  ++counters_.voter_changes;
  if (change.why.find("(lost)") != std::string::npos) ++counters_.lost_voters_replaced;
  const Nodes& now = configuration.voters;
  const Nodes& before = configuration.outgoing_voters;
  const std::string what =
      absl::StrCat("the voters change from ", Text(before), " to ", Text(now), " (", change.why, ")");
  if (!configuration.joint()) return verdict_.Broken(what + " without a joint configuration");

  Nodes kept;
  for (const raft::NodeId id : now) {
    if (std::find(before.begin(), before.end(), id) != before.end()) {
      kept.push_back(id);
    } else if (!HasRunForLong(id.value, leader)) {
      return verdict_.Broken(absl::StrCat(what, ", but m", id.value, " has not run for long enough"));
    }
  }
  if (CountRunning(before) <= before.size() / 2) return verdict_.Broken(what + ", but most old voters do not run");
  if (CountRunning(now) <= now.size() / 2) return verdict_.Broken(what + ", but most new voters do not run");
  if (before.size() > 1 && CountRunning(kept) <= now.size() / 2) {
    return verdict_.Broken(what + ", but most new voters are not old ones that run");
  }
  std::set<raft::NodeId> members(configuration.learners.begin(), configuration.learners.end());
  members.insert(now.begin(), now.end());
  members.insert(before.begin(), before.end());
  const size_t wanted = LargestOdd(std::min(storage::kVotersDefault, members.size()));
  if (now.size() % 2 == 0 || now.size() < std::min(wanted, LargestOdd(before.size()))) {
    return verdict_.Broken(absl::StrCat(what, ", but there are ", members.size(), " members"));
  }
  const bool optimises =
      change.why.find("(slow)") != std::string::npos || change.why.find("zones") != std::string::npos;
  if (!optimises || change.why.find("(lost)") != std::string::npos) return;
  const MonotonicTime time = scheduler_.now();
  std::erase_if(optimisations_, [time](MonotonicTime at) { return time - at > kOptimisationsIn; });
  optimisations_.push_back(time);
  if (optimisations_.size() > kOptimisationsMax) verdict_.Broken("the sixth optimisation in 10 minutes: " + what);
}

void HealingChecker::OnStatus(uint64_t observer, const server::ClusterStatus& status) {
  ++counters_.statuses;
  if (status.leader == observer) {
    plan_ = status.next_voters.empty() ? "no change is wanted"
                                       : status.next_why + ", blocked by: " + status.next_blocked_by;
  }
  if (!status.quorum || status.failure_tolerance == 0) return;
  ++counters_.highly_available;
  Nodes voters;
  for (const server::MemberStatus& member : status.members) {
    if (member.role == server::MemberRole::kVoter) voters.push_back({member.id});
  }
  const size_t running = CountRunning(voters);
  // Time asleep does not count, so after a pause the observer needs some time to miss the others.
  const bool rested = scheduler_.now() - machines_.at(observer).paused_until <= kUnnoticed;
  if (running > voters.size() / 2 + 1 || rested) return;
  verdict_.Broken(absl::StrCat("m", observer, " says that the cluster is highly available, but only ", running,
                               " of its ", voters.size(), " voters run: ", Text(voters)));
}

// ---- the operator --------------------------------------------------------------------------------------------------

void HealingChecker::Act(const std::vector<Member>& running) {
  if (running.empty()) return;
  for (const Member& member : running) {
    member.machine->node()->control().ReadStatus(
        [this, id = member.id](const server::ClusterStatus& status) { OnStatus(id, status); });
  }
  const std::map<std::string, std::string> settings = truth_.replay().Settings();
  const Member& asked = running[random_() % running.size()];
  api::SettingRequest setting{.name = std::string(storage::kHealingSetting), .value = "on"};
  if (settings.contains(setting.name)) {
    if (random_() % 20 != 0) return;
    const Member& drained = running[random_() % running.size()];
    setting.name = storage::MemberSetting(storage::kDrainedSettings, drained.id);
    setting.value = settings.contains(setting.name) ? "" : "on";
    ++counters_.drains;
  }
  asked.machine->node()->control().ChangeSetting(setting, [](const absl::Status&) {});
}

void HealingChecker::Finish(const std::vector<Member>& running) {
  if (verdict_.broken() || running.empty()) return;
  scheduler_.RunFor(std::chrono::seconds(45));  // a standby that was lost recently waits for 30 s
  for (const Member& member : running) {
    member.machine->node()->control().ReadStatus(
        [this, id = member.id](const server::ClusterStatus& status) { OnStatus(id, status); });
  }
  scheduler_.RunFor(milliseconds(1));
  CheckHealed(running);
  if (!verdict_.broken()) CheckSleeper(running[random_() % running.size()], running);
}

void HealingChecker::CheckHealed(const std::vector<Member>& running) {
  const auto entry = truth_.replay().configuration();
  const auto decoded = entry.has_value() ? raft::DecodeConfigurationEntry(entry->data) : std::nullopt;
  if (!decoded.has_value() || !truth_.replay().Settings().contains(std::string(storage::kHealingSetting))) return;
  const Nodes& voters = decoded->configuration.voters;
  const Nodes& learners = decoded->configuration.learners;
  const auto runs = [&running](raft::NodeId id) {
    return std::any_of(running.begin(), running.end(), [id](const Member& member) { return member.id == id.value; });
  };
  const auto lost = std::find_if_not(voters.begin(), voters.end(), runs);
  const auto standby = std::find_if(learners.begin(), learners.end(), runs);
  if (lost == voters.end() || standby == learners.end()) return;
  // More voters than wanted become fewer only when all of them respond, or when one more failure would be fatal.
  if (voters.size() > storage::kVotersDefault && CountRunning(voters) > voters.size() / 2 + 1) return;
  verdict_.Broken(absl::StrCat("m", lost->value, " is a voter long after it was lost, but m", standby->value,
                               " could replace it (", plan_, ")"));
}

void HealingChecker::CheckSleeper(const Member& sleeper, const std::vector<Member>& running) {
  const Duration sleep = std::chrono::seconds(25);
  OnPause(sleeper.id, sleep);
  sleeper.machine->Pause(sleep);
  scheduler_.RunFor(sleep + milliseconds(500));
  sleeper.machine->node()->control().ReadStatus([&](const server::ClusterStatus& status) {
    for (const server::MemberStatus& member : status.members) {
      const bool runs =
          std::any_of(running.begin(), running.end(), [&](const auto& one) { return one.id == member.id; });
      if (!runs || !member.lost) continue;
      verdict_.Broken(absl::StrCat("m", sleeper.id, " wakes up and takes m", member.id, " for lost"));
    }
  });
  scheduler_.RunFor(std::chrono::seconds(1));
}

}  // namespace regent::sim
