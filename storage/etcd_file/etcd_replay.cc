#include "storage/etcd_file/etcd_replay.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "storage/etcd_file/etcd_request.h"
#include "storage/state/command.h"
#include "storage/state/detached_store.h"
#include "storage/state/state_machine.h"

namespace regent::storage {
namespace {

std::map<int64_t, int64_t> LeaseTtls(const StateMachine& machine) {
  std::map<int64_t, int64_t> ttls;
  for (const LeaseInfo& lease : machine.Leases()) ttls[lease.id.value] = lease.ttl;
  return ttls;
}

// During the alarm NOSPACE, etcd 3.4 executes a transaction whose puts are all nested.
bool MayPassNoSpace(const api::WriteRequest& request) {
  const auto* txn = std::get_if<api::TxnRequest>(&request);
  const auto is_put = [](const api::RequestOp& operation) {
    return std::holds_alternative<api::PutRequest>(operation);
  };
  return txn != nullptr && std::none_of(txn->success.begin(), txn->success.end(), is_put) &&
         std::none_of(txn->failure.begin(), txn->failure.end(), is_put);
}

// Applies the request. No later request can undo a change of the history.
bool ChangesHistory(const api::WriteRequest& request, const api::Identity& caller, StateMachine& machine) {
  const api::Revision before = machine.view()->revision();
  std::array<raft::Entry, 1> turn;
  turn[0].index = {machine.applied().value + 1};
  turn[0].term = kImportedTerm;
  turn[0].data = EncodeCommand({.body = request, .caller = caller});
  const ApplyOutcome outcome = machine.Apply(turn, nullptr);
  if (outcome.answers.front().result.status() == api::ErrNoSpace()) return MayPassNoSpace(request);
  return machine.view()->revision() != before || !outcome.compactions.empty();
}

bool EndsUnchanged(std::span<const EtcdEntry> tail, StateMachine& machine) {
  const std::shared_ptr<const api::AuthState> auth = machine.auth();
  const std::map<int64_t, int64_t> leases = LeaseTtls(machine);
  const std::vector<api::AlarmMember> alarms = machine.Alarms();
  for (const EtcdEntry& entry : tail) {
    if (entry.type != EtcdEntry::kNormal) continue;
    const EtcdRequest request = DecodeEtcdRequest(entry.data);
    if (const auto* write = std::get_if<api::WriteRequest>(&request)) {
      if (ChangesHistory(*write, DecodeEtcdCaller(entry.data), machine)) return false;
    } else if (std::get<EtcdOnlyRequest>(request) == EtcdOnlyRequest::kUnknown) {
      return false;
    }
  }
  return LeaseTtls(machine) == leases && machine.Alarms() == alarms && !machine.auth()->DiffersFrom(*auth);
}

}  // namespace

absl::StatusOr<bool> ReplayChangesNothing(std::span<const EtcdEntry> tail, const std::shared_ptr<Engine>& imported) {
  if (tail.empty()) return true;
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<StateMachine> machine,
                          StateMachine::Open(imported, {.posted_events_max = 0}));
  const bool unchanged = EndsUnchanged(tail, *machine);
  REGENT_RETURN_IF_ERROR(DetachStore(*imported).status());  // back to kImportedIndex
  return unchanged;
}

}  // namespace regent::storage
