#include "tests/sim/repair_site.h"

#include <algorithm>
#include <utility>

#include "server/members/find_member.h"
#include "server/members/history_rules.h"

namespace regent::sim {

RepairSite::RepairSite(World world, uint64_t founder, const std::vector<api::Member>& founders)
    : world_(std::move(world)), id_(founder) {
  server::NodeOptions own = SmallMemberOptions(world_.mutants, founder);
  UseKey(own);
  request_ = {.key = own.key, .name = own.name, .peer_urls = own.peer_urls};
  MakeMachine({.first_members = founders});
}

RepairSite::RepairSite(World world, server::JoinRequest request)
    : world_(std::move(world)), request_(std::move(request)) {}

void RepairSite::MakeMachine(MachineOptions options) {
  server::NodeOptions& node = options.node;
  node = SmallMemberOptions(world_.mutants, id_, std::move(node.joining));
  node.name = request_.name;
  node.key = request_.key;
  node.peer_urls = request_.peer_urls;
  node.self_healing = true;
  // Runs with spares are long, and damage no data.
  node.comparison = {.healing_interval = std::chrono::seconds(world_.standbys.empty() ? 10 : 600)};
  node.unix_seconds = [] { return 1.0; };
  node.on_members = [this](const std::vector<api::Member>& members) { world_.network.SetMembers(id_, members); };
  node.on_removed = [] {};  // the next refusal says what to do
  node.zone = request_.zone;
  node.standbys_at_start = world_.standbys;
  node.capacity = [this] { return traits_.capacity(); };
  node.on_spare = [this] { BecomeSpare(); };
  node.on_forgot = [this] { world_.verdict.Broken(request_.name + " runs under an ID whose data is lost"); };
  node.on_damage = [this](server::Damage, const std::string&) { OnUniqueData(); };
  options.mutants = world_.mutants.store;
  options.transport = &world_.network.TransportOf(id_);
  machine_ =
      std::make_unique<Machine>(world_.scheduler, world_.random(), std::move(options), world_.truth, world_.verdict);
}

void RepairSite::SwitchOn() {
  if (!std::exchange(is_on_, true)) Boot();
}

void RepairSite::SwitchOff() {
  if (!std::exchange(is_on_, false)) return;
  ++process_;
  world_.network.Disconnect(id_);
  if (is_spare()) spare_->Stop();
  if (machine_ != nullptr) machine_->LosePower();
}

void RepairSite::DamageStore() {
  SwitchOff();
  has_damaged_store_ = true;
}

void RepairSite::LoseData() {
  SwitchOff();
  machine_ = nullptr;
  has_damaged_store_ = false;
  spare_ = nullptr;
}

void RepairSite::Return(const std::vector<raft::TermRun>& terms) {
  const auto is_lost = [&](const storage::AppliedEntry& entry) {
    return entry.member == id_ && server::Conflicts(terms, {}, {{entry.term}, {entry.index}});
  };
  if (std::ranges::any_of(machine_->saved_applied(), is_lost)) return OnUniqueData();
  LoseData();
  SwitchOn();
}

void RepairSite::Boot() {
  if (world_.verdict.broken()) return;
  if (is_spare()) return spare_->Start(world_.random());
  if (machine_ == nullptr) return AskForNewId();
  if (has_damaged_store_) return CopyStore();
  machine_->Start([] {});
  if (node() == nullptr) {
    machine_ = nullptr;
    return AskForNewId();
  }
  world_.network.Connect({{.id = {id_}}, machine_->incarnation()}, *node(), machine_->state_machine().Members());
}

void RepairSite::CopyStore() {
  std::vector<raft::NodeId> sources = world_.all_ids();
  std::erase(sources, raft::NodeId{id_});
  server::StoreCopy* const copy = machine_->CopyStore(std::move(sources), [this](bool copied) {
    has_damaged_store_ = !copied;
    world_.counters.copies += copied ? 1 : 0;
    Later(Duration(0), [this] {
      SwitchOff();
      SwitchOn();
    });
  });
  if (copy != nullptr) world_.network.ConnectForCopy(id_, *copy);
}

void RepairSite::AskForNewId() {
  Later(std::chrono::seconds(1), [this] {
    if (machine_ == nullptr && !is_spare()) AskForNewId();
  });
  server::Node* const asked = world_.any_node();
  if (asked == nullptr) return;
  request_.free_bytes = traits_.capacity().disk_bytes;
  asked->Join(request_, [this, process = process_](const absl::StatusOr<server::JoinAnswer>& answer) {
    if (!answer.ok() || process != process_) return;
    Later(Duration(0), [this, answer = *answer] {
      if (machine_ != nullptr || is_spare() || (answer.member_id == id_ && !answer.is_spare)) return;
      if (answer.is_spare) {
        id_ = answer.member_id;
        request_.secret.clear();
        return RunAsSpare(answer.members);
      }
      traits_.on_role(/*has_copy=*/true);
      ++world_.counters.new_ids;
      id_ = answer.member_id;
      request_.secret.clear();
      request_.name = server::NameOf(answer.members, id_);
      MachineOptions options;
      options.node.joining = answer.members;
      MakeMachine(std::move(options));
      Boot();
    });
  });
}

void RepairSite::BecomeSpare() {
  Later(Duration(0), [this] {
    if (node() == nullptr) return;
    const std::vector<api::Member> members = node()->directory().ForJoiners();
    traits_.on_role(/*has_copy=*/false);
    LoseData();
    is_on_ = true;
    RunAsSpare(members);
  });
}

void RepairSite::RunAsSpare(const std::vector<api::Member>& members) {
  const auto on_called = [this] {
    Later(Duration(0), [this] {
      LoseData();
      SwitchOn();
    });
  };
  spare_ = std::make_unique<SpareSite>(
      SpareSite::World{world_.loop, world_.network, world_.node_of, [this] { return traits_.capacity(); }, on_called},
      id_, request_, members);
  Boot();
}

void RepairSite::OnUniqueData() {
  if (!on_unique_data_) return world_.verdict.Broken(request_.name + " gives up sound data");
  Later(Duration(0), [this] {
    if (on_unique_data_) std::exchange(on_unique_data_, nullptr)();
    LoseData();
    SwitchOn();
  });
}

void RepairSite::Later(Duration wait, std::function<void()> task) {
  world_.loop.PostAfter(wait, [this, process = process_, task = std::move(task)] {
    if (process == process_) task();
  });
}

}  // namespace regent::sim
