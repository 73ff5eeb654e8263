#include "tests/sim/site_clients.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/features/move/source_wire.h"
#include "tests/sim/client_call.h"

namespace regent::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

SiteClients::SiteClients(World& world, const std::vector<Installation*>& machines, Verdict& verdict)
    : world_(world), machines_(machines), verdict_(verdict) {
  loop_->Post([this] { Act(); });
}

void SiteClients::EnableUsers() {
  if (!users_.has_value()) users_.emplace(world_.random(), counters_.permitted, counters_.denied);
}

bool SiteClients::SetPaused(bool is_paused) {
  if (!is_paused && !std::exchange(is_acting_, true)) loop_->Post([this] { Act(); });
  return std::exchange(is_paused_, is_paused);
}

void SiteClients::OnJoined(Installation& machine) {
  for (const int delay : {2, 20, 60, 120}) {
    loop_->PostAfter(milliseconds(delay), [this, &machine] {
      for (Installation* one : machines_) {
        if (one->id() != 0) Look(*one);
      }
      if (machine.node() != nullptr) Read(machine);
    });
  }
}

SiteClientCounters SiteClients::counters() const {
  SiteClientCounters counters = counters_;
  counters.writes = ledger_.acknowledged();
  return counters;
}

void SiteClients::Act() {
  is_acting_ = !is_paused_;
  if (is_paused_) return;
  loop_->PostAfter(milliseconds(50 + world_.random() % 300), [this] { Act(); });
  std::vector<Installation*> running;
  for (Installation* machine : machines_) {
    if (machine->id() == 0) continue;
    running.push_back(machine);
    Look(*machine);
    if (machine->node() != nullptr && !machine->node()->ready()) Read(*machine);
  }
  if (running.empty() || (++turns_ % 2 == 0 && !users_.has_value())) return;
  Installation& machine = *running[world_.random() % running.size()];
  Write(machine);
  if (machine.node() == nullptr) return;
  Read(machine);
  if (!users_.has_value()) return;
  users_->Act(*machine.node());
  if (world_.random() % 8 == 0) WriteWithoutLogin(machine);
}

void SiteClients::Look(Installation& machine) {
  Memory& memory = memory_[&machine];
  Process& process = *machine.process();
  if (memory.process.expired()) memory = {.acknowledged_at = memory.acknowledged_at, .process = process.running()};
  if (process.is_spare() && server::IsBehind(process.seen_history(), memory.seen))
    verdict_.Broken("the spare " + machine.name() + " forgets the latest history that it has seen");
  if (process.is_spare() && loop_->Now() >= memory.look_at) {
    memory.look_at = loop_->Now() + seconds(4);
    memory.seen_before = memory.seen;
    if (!server::IsBehind(process.seen_history(), memory.seen)) memory.seen = process.seen_history();
  }
  if (process.is_spare() || !process.node()->ready()) return;
  const std::shared_ptr<const server::ClusterView> cluster = process.node()->directory().view();
  for (const api::Member& member : cluster->members)
    admitted_after_.try_emplace({process.storage()->facts.origin, member.id}, memory.revision);
  memory.revision = process.storage()->state_machine->view()->revision().value;
}

std::string SiteClients::Write(Installation& machine) {
  const Ledger::Write write = ledger_.Begin();
  if (machine.process() == nullptr || machine.process()->storage() == nullptr) return Ledger::KeyOf(write.number);
  const bool is_forwarded = machine.is_spare();
  const server::ConfigurationEpoch seen = is_forwarded ? memory_[&machine].seen_before : server::ConfigurationEpoch();
  const auto request = server::WriteOnSource(Ledger::RequestOf(write));
  const auto done = [=, this, &machine](ClientCall& call) {
    if (!call.status()->ok()) return;
    ledger_.OnAcknowledged(write, std::get<api::TxnResult>(request.decode(call.responses.at(0)).value()), loop_->Now());
    counters_.through_spares += is_forwarded ? 1 : 0;
    const Process* const server = machine.process()->Server();
    if (server == nullptr || server->node() == nullptr) return;
    memory_[*std::ranges::find(machines_, server, &Installation::process)].acknowledged_at = loop_->Now();
    if (is_forwarded && step_back_.empty() && server::IsBehind(server->node()->directory().view()->history.epoch, seen))
      step_back_ = "the spare " + machine.name() + " goes back to an older history";
  };
  ClientCall::Start(
      machine.process(),
      {.path = request.path, .message = request.message, .deadline = loop_->Now() + seconds(2), .on_end = done});
  return Ledger::KeyOf(write.number);
}

void SiteClients::Read(Installation& machine) {
  const auto admitted = admitted_after_.find({machine.process()->storage()->facts.origin, machine.id()});
  const int64_t least = admitted == admitted_after_.end() ? 0 : admitted->second;
  machine.node()->Range({.key = Ledger::kSharedKey, .serializable = true}, loop_->Now() + seconds(1),
                        [this, &machine, least](const absl::StatusOr<api::RangeResult>& read) {
                          if (!read.ok()) return;
                          ++counters_.reads;
                          if (read->revision.value >= least) return;
                          verdict_.Broken(absl::StrCat(machine.name(), " answers from revision ", read->revision.value,
                                                       ", but was admitted after revision ", least));
                        });
}

// The users may change meanwhile.
void SiteClients::WriteWithoutLogin(Installation& machine) {
  server::Node& node = *machine.node();
  const api::PutRequest put{.key = "anonymous", .value = absl::StrCat("without a login ", ledger_.Begin().number)};
  node.ProposeAs(api::Identity(), put, loop_->Now() + seconds(2),
                 [this, &node, &machine, before = node.auth()](const absl::StatusOr<api::WriteResult>& result) {
                   if (result.ok() && before->enabled && !node.auth()->DiffersFrom(*before))
                     verdict_.Broken(machine.name() + " accepts a write without a login");
                 });
}

}  // namespace regent::sim
