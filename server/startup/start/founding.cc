#include "server/startup/start/founding.h"

#include <algorithm>
#include <format>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

bool HasState(const absl::StatusOr<RollAnswer>& answer, RollAnswer::State state) {
  return answer.ok() && answer->state == state;
}

ptrdiff_t AnswersOf(uint64_t process, const RollCall& roll) {
  return std::ranges::count(roll, process, WaitingProcess);
}

// "10.0.0.2 (no answer), 10.0.0.3 (another cluster or cluster file)"; empty if all machines wait.
std::string AbsentMachines(const ClusterFile& file, const RollCall& roll) {
  std::vector<std::string> absent;
  for (size_t i = 0; i < roll.size(); ++i) {
    if (WaitingProcess(roll[i]) != 0) continue;
    const bool is_silent = absl::IsUnavailable(roll[i].status());
    absent.push_back(NodeText(file.nodes[i]) + (is_silent ? " (no answer)" : " (another cluster or cluster file)"));
  }
  return absl::StrJoin(absent, ", ");
}

FoundingDecision DecideToWait(const ClusterFile& file, uint64_t process, const RollCall& roll) {
  if (process == 0) {
    return {.why = std::format(
                "this node has belonged to a cluster, and finds no member of {} at the listed addresses. Start a "
                "member, mount this node's disk, or join with a token. Only to begin a new cluster, run regent join "
                "with --move-data-aside",
                file.name)};
  }
  const auto wait_for = [](const std::string& what) {
    return FoundingDecision{.why = "this node waits for " + what, .awaits_machines = true};
  };
  if (const std::string absent = AbsentMachines(file, roll); !absent.empty()) {
    const bool is_unlisted = AnswersOf(process, roll) == 0;
    return wait_for(
        std::format("{}, to join or create the cluster {}{}", absent, file.name,
                    is_unlisted ? "; this machine itself answers at none of the listed addresses and ports" : ""));
  }
  for (const absl::StatusOr<RollAnswer>& answer : roll) {
    if (AnswersOf(answer->process, roll) > 1)
      return {.why = NodeText(answer->sender) +
                     " leads to the same machine as another listed address: correct the addresses, or /etc/hosts"};
  }
  const std::string first = NodeText(file.nodes[0]);
  const uint64_t creator = WaitingProcess(roll[0]);
  const auto deaf =
      std::find_if(roll.begin() + 1, roll.end(), [creator](const auto& answer) { return answer->first != creator; });
  if (deaf == roll.end())
    return wait_for(std::format("{} to create the cluster {}; it must reach all listed machines", first, file.name));
  return wait_for(std::format(
      "{} to reach {}, which creates the cluster {}{}", NodeText(deaf->value().sender), first, file.name,
      deaf->value().first == 0 ? "" : "; if this lasts, check that all files list the same nodes in the same order"));
}

// The roll call as if the file did not list the machines in `absent`. Empty if one of them has answered.
RollCall RollWithout(const std::vector<JoinTarget>& absent, const ClusterFile& file, const RollCall& roll) {
  RollCall rest;
  for (size_t i = 0; i < std::min(roll.size(), file.nodes.size()); ++i) {
    if (!std::ranges::contains(absent, file.nodes[i])) {
      rest.push_back(roll[i]);
    } else if (!absl::IsUnavailable(roll[i].status())) {
      return {};
    }
  }
  if (!std::ranges::contains(absent, file.nodes[0])) return rest;
  // The machines agree if none of them has heard the first address.
  for (absl::StatusOr<RollAnswer>& answer : rest) {
    if (answer.ok() && answer->first == 0) answer->first = WaitingProcess(rest[0]);
  }
  return rest;
}

}  // namespace

uint64_t WaitingProcess(const absl::StatusOr<RollAnswer>& answer) {
  return HasState(answer, RollAnswer::State::kWaiting) ? answer->process : 0;
}

FoundingDecision DecideOnRollCall(const ClusterFile& file, uint64_t process, const RollCall& before,
                                  const RollCall& now, const NodeMutants& mutants) {
  FoundingDecision decision{.kind = FoundingDecision::Kind::kJoin};
  for (const absl::StatusOr<RollAnswer>& answer : now) {
    if (HasState(answer, RollAnswer::State::kMember))
      decision.members.emplace_back(answer->sender).token.secret = file.secret;
  }
  if (!decision.members.empty()) return decision;
  if (std::ranges::any_of(now, [](const auto& answer) { return HasState(answer, RollAnswer::State::kRevoked); })) {
    return {
        .kind = FoundingDecision::Kind::kRefuse,
        .why = "the cluster " + file.name +
               " has revoked this cluster file, or has not accepted it since a restore: see regent status on a member. "
               "Join with a newer file, or with the command that regent token prints there"};
  }
  bool creates = process != 0 && before.size() == now.size() && WaitingProcess(now[0]) == process;
  for (size_t i = 0; creates && i < now.size(); ++i) {
    if (PLANTED(mutants.founds_without_silent) && !now[i].ok()) continue;
    const uint64_t waiting = WaitingProcess(now[i]);
    creates = waiting != 0 && waiting == WaitingProcess(before[i]) && now[i]->first == process &&
              AnswersOf(waiting, now) == 1;
  }
  if (creates) return {.kind = FoundingDecision::Kind::kCreate};
  return DecideToWait(file, process, now);
}

absl::Status CheckCreationWithout(const std::string& absent, const ClusterFile& file, uint64_t process,
                                  const RollCall& before, const RollCall& now) {
  ClusterFile named, rest = file;
  REGENT_RETURN_IF_ERROR(SetInClusterFile("nodes", absent, named));
  for (const JoinTarget& node : named.nodes) {
    if (std::erase(rest.nodes, node) == 0)
      return absl::InvalidArgumentError("the cluster file does not list " + NodeText(node));
  }
  const RollCall present = RollWithout(named.nodes, file, now);
  if (present.empty()) return absl::FailedPreconditionError("--without takes only machines that do not answer");
  if (const uint64_t first = WaitingProcess(present[0]); first != 0 && first != process) {
    return absl::FailedPreconditionError("run this command on " + NodeText(rest.nodes[0]) +
                                         ", which is the first of the other machines");
  }
  const FoundingDecision steady = DecideOnRollCall(rest, process, present, present);
  if (steady.kind != FoundingDecision::Kind::kCreate) return absl::FailedPreconditionError(steady.why);
  const FoundingDecision decision = DecideOnRollCall(rest, process, RollWithout(named.nodes, file, before), present);
  return decision.kind == FoundingDecision::Kind::kCreate ? absl::OkStatus()
                                                          : absl::AbortedError("the answers have just changed");
}

}  // namespace regent::server
