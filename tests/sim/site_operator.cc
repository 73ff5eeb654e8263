#include "tests/sim/site_operator.h"

#include <algorithm>
#include <functional>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "server/admin/describe.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;

constexpr int64_t kRevisionBump = 1'000'000'000;

std::vector<server::MemberStatus> NodesOf(const server::ClusterStatus& status) {
  std::vector<server::MemberStatus> nodes = status.members;
  nodes.insert(nodes.end(), status.spares.begin(), status.spares.end());
  return nodes;
}

void Upgrade(Installation& machine) { machine.traits().command_format = storage::NewestCommandFormat(); }

}  // namespace

Installation* SiteOperator::FindServing() {
  Installation* best = nullptr;
  int64_t best_revision = 0;
  for (Installation* machine : site_.all()) {
    const std::optional<server::ClusterStatus> status = site_.StatusOf(*machine);
    if (!status.has_value() || !status->quorum || !machine->node()->ready()) continue;
    if (machine == preferred_) return machine;
    const int64_t revision = machine->node()->CurrentHeader().revision.value;
    if (revision > best_revision) best = machine;
    best_revision = std::max(best_revision, revision);
  }
  return best;
}

bool SiteOperator::Command(const std::string& target, const std::string& body) {
  Installation* const serving = FindServing();
  return serving != nullptr && site_.Command(*serving, target, seconds(20), body).has_value();
}

void SiteOperator::SwitchHealingOff() {
  if (!witness_place_.empty()) Command("/witness/stop");
  Command("/set?healing=off");
}

std::string SiteOperator::IssueToken(const std::string& query) {
  Installation* const serving = FindServing();
  return serving == nullptr ? "" : site_.IssueToken(*serving, query);
}

bool SiteOperator::AddMachine() {
  const std::string token = IssueToken();
  if (!token.empty()) site_.Join(site_.Add(), token);
  return !token.empty();
}

void SiteOperator::JoinAgain(Installation& machine, const std::string& token) {
  LOG(INFO) << "== " << machine.name() << ": regent join --move-data-aside";
  machine.disks().Free(Disks::Which::kData);
  machine.MoveDataAside();
  Upgrade(machine);
  ++breaks_;
  site_.Join(machine, token);
  welcome_.insert(&machine);
}

void SiteOperator::BackUp() {
  Installation* const serving = FindServing();
  if (serving != nullptr && serving->node() != nullptr) backup_ = serving->Backup();
}

// ---- orders --------------------------------------------------------------------------------------------------------

bool SiteOperator::Order(Installation& machine) {
  preferred_ = &machine;
  ExpectRemovals();
  ++breaks_;
  return has_ordered_ = true;
}

// The newest log first.
Site::Machines SiteOperator::RankLogs() {
  std::multimap<raft::LogEnd, Installation*, std::greater<>> logs;
  for (Installation* machine : site_.InOrder()) {
    for (const server::MemberStatus& member : site_.StatusOf(*machine).value_or(server::ClusterStatus()).members) {
      if (member.id == machine->id()) logs.emplace(member.log, machine);
    }
  }
  Site::Machines ranked;
  for (const auto& [log, machine] : logs) ranked.push_back(machine);
  return ranked;
}

// The command names the node on which it must run, and refuses elsewhere. Its answer can be lost.
bool SiteOperator::Recover() {
  for (Installation* machine : RankLogs()) {
    if (machine->node() == nullptr) continue;
    const bool is_done = site_.Command(*machine, "/recover?yes").has_value();
    if (!is_done && !machine->Look().recovery_requested.has_value()) continue;
    Upgrade(*machine);  // a recovery raises the cluster to the format of the code that runs here
    return Order(*machine);
  }
  return false;
}

bool SiteOperator::Force(Installation& machine) {
  if (machine.node() == nullptr || !machine.node()->ready()) return false;
  ExpectRemovals();
  machine.flags()["force-new-cluster"] = "true";
  machine.Kill();
  site_.RunFor(seconds(2));
  machine.flags().erase("force-new-cluster");
  return Order(machine);
}

bool SiteOperator::Restore(Installation& machine, Care care) {
  if (!backup_.has_value()) return false;
  if (care == Care::kAsInManual) SwitchHealingOff();
  Site::Machines stopped;
  for (Installation* other : site_.InOrder()) {
    if (other != &machine && (!other->is_on() || (care == Care::kCareless && site_.OneIn(2)))) continue;
    other->Disable();
    if (other != &machine) stopped.push_back(other);
    site_.RunFor(seconds(site_.Draw(care == Care::kCareless ? 20 : 3)));
  }
  site_.RunFor(seconds(5));
  machine.flags().erase("join");
  machine.flags().erase("initial-cluster-state");
  machine.flags()["self-healing"] = "true";
  machine.disks().Free(Disks::Which::kData);
  Upgrade(machine);
  const absl::Status restored = machine.Restore(*backup_, RevisionOf(*backup_) + ++restores_ * kRevisionBump);
  if (!restored.ok()) site_.verdict().Broken("a restore fails: " + restored.ToString());
  machine.flags()["initial-cluster-state"] = "existing";
  site_.lives().OnChanged(machine);
  machine.SwitchOn();
  machine.Enable();
  Order(machine);
  site_.RunFor(seconds(4));
  const std::string token = site_.IssueToken(machine);
  for (Installation* other : stopped) {
    if (!token.empty()) JoinAgain(*other, token);
  }
  return true;
}

// ---- afterwards ----------------------------------------------------------------------------------------------------

std::string SiteOperator::EndMaintenance() {
  Installation* const serving = FindServing();
  const std::optional<server::ClusterStatus> status = serving == nullptr ? std::nullopt : site_.StatusOf(*serving);
  if (!status.has_value()) return "no member has a quorum";
  std::vector<std::string> commands;
  if (!status->healing) commands.emplace_back("/set?healing=on");
  if (status->voters_max < 3) commands.emplace_back("/set?voters=3");
  for (const server::MemberStatus& node : NodesOf(*status)) {
    if (node.drained) commands.push_back("/undrain?node=" + Hexadecimal(node.id));
  }
  if (!witness_place_.empty() && !status->witness.has_value()) commands.emplace_back("/witness/start?timeout=1s");
  for (const std::string& command : commands) site_.Command(*serving, command, seconds(8), witness_place_);
  const size_t voters = server::Voters(*status).size();  // a failure does not lower their number
  if (site_.all().size() < (voters > 2 ? (voters + 3) / 2 : machines_min())) AddMachine();
  return commands.empty() ? "" : "the operator needs " + commands[0];
}

bool SiteOperator::IsOnSideOf(Installation& machine, const server::ClusterStatus& wanted) {
  const std::vector<server::MemberStatus> nodes = NodesOf(wanted);
  const auto node = std::ranges::find(nodes, machine.id(), &server::MemberStatus::id);
  // A restore derives the ID from the address, which another machine may have had.
  if (node == nodes.end() || node->name != machine.name() || node->state == server::MemberState::kUnreachable ||
      node->state == server::MemberState::kNotStarted)
    return false;
  const std::optional<server::ClusterStatus> own = site_.StatusOf(machine);
  return machine.is_spare() ? machine.process()->Server() != nullptr : own.has_value() && own->leader == wanted.leader;
}

void SiteOperator::RemoveLostNodes(Installation& serving) {
  ExpectRemovals();
  ++breaks_;
  for (const server::MemberStatus& node : NodesOf(site_.StatusOf(serving).value_or(server::ClusterStatus()))) {
    if (node.state == server::MemberState::kNotStarted ||
        (node.lost && node.state == server::MemberState::kUnreachable))
      site_.Command(serving, absl::StrCat("/remove?yes&timeout=5s&node=", Hexadecimal(node.id)));
  }
}

// If a recovery does not help, the next one takes place while all other nodes are stopped.
void SiteOperator::Revive() {
  const Site::Machines ranked = RankLogs();
  if (Recover()) site_.RunFor(seconds(10));
  if (FindServing() != nullptr) return;
  Site::Machines others = site_.InOrder();
  if (!ranked.empty()) std::erase(others, ranked[0]);
  for (Installation* other : others) other->Disable();
  site_.RunFor(seconds(15));
  if (FindServing() == nullptr && !Recover()) Restore(*site_.InOrder()[0], Care::kAsInManual);
  site_.RunFor(seconds(10));
  for (Installation* other : others) other->Enable();
}

void SiteOperator::Mend() {
  if (FindServing() == nullptr) return Revive();
  Installation* const serving = preferred_ = FindServing();
  const std::optional<server::ClusterStatus> wanted = serving == nullptr ? std::nullopt : site_.StatusOf(*serving);
  if (!wanted.has_value()) return;
  const auto is_sound = [](const server::MemberStatus& one) {
    return one.problem.empty() &&
           (one.state == server::MemberState::kReady || one.state == server::MemberState::kSettling);
  };
  if (std::ranges::none_of(wanted->members, is_sound)) return static_cast<void>(Restore(*serving, Care::kAsInManual));
  Site::Machines outside = site_.all();
  std::erase_if(outside, [&](Installation* machine) { return machine == serving || IsOnSideOf(*machine, *wanted); });
  for (Installation* machine : site_.all()) {
    if (!machine->is_spare() || machine->traits().command_format == storage::NewestCommandFormat()) continue;
    Upgrade(*machine);
    machine->Restart();
  }
  for (Installation* machine : outside) machine->Disable();
  site_.RunFor(seconds(15));
  RemoveLostNodes(*serving);
  const std::string token = site_.IssueToken(*serving);
  for (Installation* machine : outside) token.empty() ? machine->Enable() : JoinAgain(*machine, token);
  site_.Command(*serving, "/confirm");
  DisarmNoSpace(*serving, *wanted);
}

// The alarm CORRUPT stays, and fails the run: members must never have different data.
void SiteOperator::DisarmNoSpace(Installation& serving, const server::ClusterStatus& status) {
  for (const api::AlarmMember& alarm : status.alarms) {
    if (alarm.alarm != api::AlarmType::kNoSpace || serving.node() == nullptr) continue;
    serving.node()->Propose(
        api::AlarmRequest{.action = api::AlarmAction::kDeactivate, .member_id = alarm.member_id, .alarm = alarm.alarm},
        site_.now() + seconds(5), [](const absl::StatusOr<api::WriteResult>&) {});
  }
}

}  // namespace regent::sim
