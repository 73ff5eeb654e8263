#include "server/control/removal.h"

#include <algorithm>
#include <vector>

#include "server/control/describe.h"

namespace regent::server {
namespace {

size_t LargestOdd(size_t number) { return number % 2 == 1 || number == 0 ? number : number - 1; }
size_t Majority(size_t voters) { return voters / 2 + 1; }

// The members that remain, as far as they count for the next voters.
struct Remaining {
  size_t members = 0;
  size_t voters = 0;        // that vote today
  size_t able_voters = 0;   // of these, the ones that take part in the quorum
  size_t replacements = 0;  // standbys that are ready to vote
};

Remaining CountWithout(const ClusterStatus& status, uint64_t id) {
  Remaining remaining;
  for (const MemberStatus& member : status.members) {
    if (member.id == id) continue;
    const bool votes = member.role == MemberRole::kVoter;
    ++remaining.members;
    remaining.voters += votes ? 1 : 0;
    remaining.able_voters += votes && IsAble(member) ? 1 : 0;
    remaining.replacements += !votes && member.state == MemberState::kReady ? 1 : 0;
  }
  return remaining;
}

struct Outcome {
  size_t voters = 0;
  bool is_highly_available = false;
};

// With healing, ready standbys take over, and the number of voters stays odd (server/voters/choose.h).
Outcome Predict(const ClusterStatus& status, const Remaining& remaining) {
  size_t voters = remaining.voters;
  size_t able = remaining.able_voters;
  if (status.healing) {
    const size_t wanted = LargestOdd(std::min(status.voters_max, remaining.members));
    const size_t eligible = remaining.voters + remaining.replacements;
    voters = std::min(wanted, LargestOdd(eligible));
    able = std::min(voters, remaining.able_voters + remaining.replacements);
  }
  return {voters, able > Majority(voters)};
}

}  // namespace

std::string LossByRemoval(const ClusterStatus& status, uint64_t id) {
  const Outcome after = Predict(status, CountWithout(status, id));
  const std::string name = NameOf(status, id);
  if (after.voters == 1 && Voters(status).size() > 1) {
    return "Without " + name +
           ", a single machine would acknowledge writes. If it fails, writes stop, and the newest ones may be lost.";
  }
  if (status.quorum && status.failure_tolerance > 0 && !after.is_highly_available) {
    return "Without " + name + ", the cluster would not be highly available: one more failure could stop it.";
  }
  return "";
}

ClusterStatus WithoutLeaving(ClusterStatus before, const ClusterStatus& now, uint64_t id) {
  std::erase_if(before.members, [&](const MemberStatus& member) {
    const MemberStatus* const current = FindId(now, member.id);
    return member.id != id && (current == nullptr || current->drained);
  });
  return before;
}

std::string WhyNotRemovable(const ClusterStatus& status, uint64_t id) {
  const Remaining remaining = CountWithout(status, id);
  const std::string name = NameOf(status, id);
  if (remaining.members == 0) return name + " is the only member and cannot be removed.";
  if (remaining.voters == 0) {
    return name + " is the only voter and cannot be removed. " +
           (status.healing ? "Add a third machine first: then other members can take over its vote."
                           : "Turn healing on, so that other members take over its vote: regent set healing=on");
  }
  if (remaining.able_voters >= Majority(remaining.voters)) return "";
  std::vector<std::string> missing;
  for (const MemberStatus* voter : Voters(status)) {
    if (voter->id != id && !IsAble(*voter)) missing.push_back(NameOf(status, voter->id));
  }
  return name + " cannot be removed: the cluster would have no quorum, because " + ListText(missing, "and") +
         (missing.size() == 1 ? " does" : " do") + " not work. Repair or remove " +
         (missing.size() == 1 ? "it" : "them") + " first.";
}

}  // namespace regent::server
