#include "tests/sim/slow_applies.h"

#include <memory>
#include <optional>
#include <utility>

#include "tests/sim/machine.h"

namespace regent::sim {
namespace {

using namespace std::chrono_literals;

constexpr api::LeaseGrantRequest kKeptLease{.id = {1}, .ttl = 2};
constexpr api::LeaseGrantRequest kRevokedLease{.id = {2}, .ttl = 60};
constexpr Duration kSlowApply = 6s;
constexpr Duration kRenewalInterval = 600ms;
constexpr Duration kPromptAnswer = 1s;  // enough for a transfer of the leadership

// The answer to one call, which may arrive after the caller has given up.
template <typename Result>
class LateAnswer {
 public:
  api::Done<Result> done() {
    return [result = result_](absl::StatusOr<Result> answer) { *result = std::move(answer); };
  }
  // Null: there is no success within `timeout`.
  const Result* Await(Scheduler& scheduler, Duration timeout) const {
    const MonotonicTime until = scheduler.now() + timeout;
    while (!result_->has_value() && scheduler.now() < until) scheduler.Step(until);
    return result_->has_value() && (*result_)->ok() ? &***result_ : nullptr;
  }

 private:
  const std::shared_ptr<std::optional<absl::StatusOr<Result>>> result_ =
      std::make_shared<std::optional<absl::StatusOr<Result>>>();
};

bool WritesPromptly(server::Node& node, api::WriteRequest request, Scheduler& scheduler) {
  LateAnswer<api::WriteResult> answer;
  node.Propose(std::move(request), MonotonicTime::max(), answer.done());
  return answer.Await(scheduler, kRenewalInterval) != nullptr;
}

}  // namespace

void CheckLeasesBesideSlowApply(const std::vector<HealingChecker::Member>& members, Scheduler& scheduler,
                                std::mt19937_64& random, Verdict& verdict, SlowApplyCounters& counters) {
  if (verdict.broken()) return;
  const auto any_node = [&]() -> server::Node& { return *members[random() % members.size()].machine->node(); };
  if (!WritesPromptly(any_node(), kRevokedLease, scheduler) || !WritesPromptly(any_node(), kKeptLease, scheduler))
    return verdict.Broken("a cluster without faults grants no lease");
  scheduler.RunFor(100ms);
  for (const HealingChecker::Member& member : members) {
    if (random() % 3 != 0) member.machine->StallApply(kSlowApply);
  }
  const MonotonicTime end = scheduler.now() + kSlowApply + kRenewalInterval;

  LateAnswer<api::LeaseKeepAliveResult> of_revoked;
  if (WritesPromptly(any_node(), api::LeaseRevokeRequest{.id = kRevokedLease.id}, scheduler)) {
    ++counters.renewals_of_revoked;
    any_node().LeaseKeepAlive(kRevokedLease.id, of_revoked.done());
  }
  while (scheduler.now() < end) {
    ++counters.renewals;
    LateAnswer<api::LeaseKeepAliveResult> answer;
    any_node().LeaseKeepAlive(kKeptLease.id, answer.done());
    const api::LeaseKeepAliveResult* renewed = answer.Await(scheduler, kPromptAnswer);
    if (renewed == nullptr) return verdict.Broken("a renewal waits for a slow apply");
    if (renewed->ttl == 0) return verdict.Broken("a renewed lease has expired beside a slow apply");
    scheduler.RunFor(kRenewalInterval);
  }
  if (const auto* renewed = of_revoked.Await(scheduler, kPromptAnswer); renewed != nullptr && renewed->ttl > 0)
    verdict.Broken("a renewal was acknowledged for a lease that had been revoked before");
}

}  // namespace regent::sim
