#include "tests/server/healing/placement/random_view.h"

#include <algorithm>

#include "tests/model/random.h"

namespace regent::server {
namespace {

void SetHealth(MemberView& member, uint64_t trouble, model::Random& random) {
  member.able = !random.OneIn(trouble);
  member.ready = member.able && !random.OneIn(trouble + 2);
  // A member that fails again and again may be able and lost at the same time.
  member.lost = member.able ? !member.ready && random.OneIn(3) : random.OneIn(2);
  member.slow = random.OneIn(trouble + 1);
  member.drained = random.OneIn(trouble + 2);
  member.busy = random.OneIn(trouble + 1);
  member.strained = random.OneIn(trouble + 3);
  member.shortage = random.OneIn(2) ? 0 : random.Below(20);
}

}  // namespace

VotersView MakeRandomView(uint64_t seed, size_t members_min, size_t members_max) {
  model::Random random(seed);
  VotersView view;
  const auto members = static_cast<uint64_t>(random.Between(members_min, members_max));
  const uint64_t zones = random.Between(1, 5);
  const uint64_t trouble = random.Pick<uint64_t>({2, 4, 10, 50});  // one member in so many has it
  view.voters_max = random.OneIn(5) ? 1 + random.Below(15) : random.Pick<size_t>({1, 3, 3, 3, 5, 5, 7});
  const uint64_t voters = random.OneIn(3) ? 1 + random.Below(members) : std::min<uint64_t>(members, view.voters_max);
  for (uint64_t i = 0; i < members; ++i) {
    MemberView member{.id = {i * 10 + 1 + random.Below(10)}};
    SetHealth(member, trouble, random);
    member.started = !random.OneIn(20);
    if (!random.OneIn(5)) member.zone = std::string(1, static_cast<char>('a' + random.Below(zones)));
    if (!random.OneIn(5)) member.step = std::chrono::microseconds(1 + random.Below(1ull << random.Below(20)));
    view.members.push_back(std::move(member));
  }
  for (uint64_t count = 0; count < voters;) {
    MemberView& member = view.members[random.Below(members)];
    if (member.votes) continue;
    member.votes = true;
    member.started = true;
    ++count;
  }
  const MemberView& leader = random.Pick(view.members);
  if (leader.able && (leader.votes || random.OneIn(10))) view.leader = leader.id;
  for (uint64_t links = members <= 9 && random.OneIn(3) ? 1 + random.Below(2 * members) : 0; links > 0; --links) {
    const raft::NodeId one = random.Pick(view.members).id, other = random.Pick(view.members).id;
    if (one != other) view.broken_links.insert(std::minmax(one, other));
  }
  return view;
}

std::string Print(const VotersView& view) {
  std::string text = "voters_max " + std::to_string(view.voters_max) + "\n";
  for (const MemberView& member : view.members) {
    text += "  " + std::to_string(member.id.value) + (member.votes ? " voter" : " standby");
    if (!member.started) text += " never-started";
    text += member.able ? " able" : " not-able";
    if (member.ready) text += " ready";
    if (member.lost) text += " lost";
    if (member.slow) text += " slow";
    if (member.drained) text += " drained";
    if (member.busy) text += " busy";
    if (member.strained) text += " strained";
    text += " shortage=" + std::to_string(member.shortage);
    if (member.id == view.leader) text += " leader";
    text += " zone=" + member.zone + " step=" + std::to_string(member.step.count()) + "\n";
  }
  for (const auto& [one, other] : view.broken_links)
    text += "  no link between " + std::to_string(one.value) + " and " + std::to_string(other.value) + "\n";
  return text;
}

}  // namespace regent::server
