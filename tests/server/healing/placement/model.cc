#include "tests/server/healing/placement/model.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>

namespace regent::server {
namespace {

using Members = std::vector<const MemberView*>;  // ascending by id

struct Score {
  std::array<int64_t, 10> rows{};
  std::vector<uint64_t> ids;  // the last row
  auto operator<=>(const Score&) const = default;
};

template <typename Predicate>
int CountIf(const Members& members, Predicate predicate) {
  return static_cast<int>(std::count_if(members.begin(), members.end(), predicate));
}

int RoundDownToOdd(int number) { return number % 2 == 0 ? number - 1 : number; }

int64_t StepCost(const MemberView& member) {
  if (member.step.count() == 0) return 64;
  int64_t cost = 0;
  for (int64_t step = member.step.count(); step > 0; step /= 2) ++cost;
  return cost;
}

int64_t VotersBeyondMinority(const Members& set) {
  std::map<std::string, int> zones;
  for (const MemberView* member : set) {
    ++zones[member->zone.empty() ? "own zone of " + std::to_string(member->id.value) : member->zone];
  }
  const int size = static_cast<int>(set.size());
  const int majority = size / 2 + 1;
  int beyond = 0;
  for (const auto& [name, voters] : zones) beyond = std::max(beyond, voters - (size - majority));
  return beyond;
}

Members Eligible(const VotersView& view) {
  Members eligible;
  for (const MemberView& member : view.members) {
    if (member.votes || (member.ready && member.started)) eligible.push_back(&member);
  }
  return eligible;
}

bool SurvivesAnyFailure(const VotersView& view, const Members& set) {
  return std::ranges::all_of(set, [&](const MemberView* failed) {
    return std::ranges::any_of(set, [&](const MemberView* leader) {
      const int followers = CountIf(set, [&](const MemberView* member) {
        return member != failed && !view.broken_links.contains(std::minmax(leader->id, member->id));
      });
      return leader != failed && 2 * followers > static_cast<int>(set.size());
    });
  });
}

int StepsToSoundSet(const VotersView& view, const Members& set) {
  if (set.size() < 3 || view.broken_links.empty() || SurvivesAnyFailure(view, set)) return 0;
  Members usable = Eligible(view);
  std::erase_if(usable, [](const MemberView* member) { return member->lost || member->drained; });
  int steps = static_cast<int>(set.size());
  for (uint32_t number = 1; number < 1u << usable.size(); ++number) {
    Members other;
    for (size_t i = 0; i < usable.size(); ++i) {
      if (number & 1u << i) other.push_back(usable[i]);
    }
    if (other.size() != set.size() || !SurvivesAnyFailure(view, other)) continue;
    steps = std::min(steps, CountIf(other, [&](const MemberView* one) { return std::ranges::count(set, one) == 0; }));
  }
  return steps;
}

Score Rate(const VotersView& view, const Members& set) {
  Score score;
  bool leader_stays = false;
  for (const MemberView* member : set) {
    score.rows[0] += member->lost;
    score.rows[1] += member->drained;
    score.rows[4] += member->slow;
    score.rows[5] += member->votes ? member->strained : member->strained || member->busy;
    score.rows[6] += !member->votes;
    leader_stays = leader_stays || member->id == view.leader;
    score.rows[8] += StepCost(*member);
    score.rows[9] += member->shortage;
    score.ids.push_back(member->id.value);
  }
  score.rows[2] = StepsToSoundSet(view, set);
  score.rows[3] = VotersBeyondMinority(set);
  score.rows[7] = !leader_stays;
  return score;
}

std::optional<Score> BestOfSize(const VotersView& view, int size, std::optional<raft::NodeId> with) {
  const Members eligible = Eligible(view);
  const int voters = CountIf(eligible, [](const MemberView* member) { return member->votes; });
  std::optional<Score> best;
  for (uint32_t number = 1; number < 1u << eligible.size(); ++number) {
    if (__builtin_popcount(number) != size) continue;
    Members set;
    for (size_t i = 0; i < eligible.size(); ++i) {
      if (number & 1u << i) set.push_back(eligible[i]);
    }
    if (with && CountIf(set, [&](const MemberView* member) { return member->id == *with; }) == 0) continue;
    const int able = CountIf(set, [](const MemberView* member) { return member->votes && member->able; });
    const bool grows_from_one = voters == 1 && size > 1;
    if (2 * able <= size && !grows_from_one) continue;
    Score score = Rate(view, set);
    if (!best || score < *best) best = std::move(score);
  }
  return best;
}

}  // namespace

std::vector<uint64_t> ModelChoose(const VotersView& view) {
  std::vector<uint64_t> today;
  for (const MemberView& member : view.members) {
    if (member.votes) today.push_back(member.id.value);
  }
  const int voters = static_cast<int>(today.size());
  const int eligible = static_cast<int>(Eligible(view).size());
  const int wanted = RoundDownToOdd(static_cast<int>(std::min(view.voters_max, view.members.size())));
  int size = wanted;
  if (eligible < wanted) size = std::max(RoundDownToOdd(eligible), RoundDownToOdd(voters));
  for (; size > 0; size -= 2) {
    const bool failure_lowers_number = size < RoundDownToOdd(voters) && size < wanted;
    if (failure_lowers_number) break;
    if (const std::optional<Score> best = BestOfSize(view, size, std::nullopt)) return best->ids;
  }
  return today;
}

int ModelLosingRow(const VotersView& view, const std::vector<uint64_t>& chosen, raft::NodeId id) {
  const int size = static_cast<int>(chosen.size());
  const std::optional<Score> with = BestOfSize(view, size, id);
  if (!with) return 0;
  Members set;
  for (const MemberView& member : view.members) {
    if (std::count(chosen.begin(), chosen.end(), member.id.value) > 0) set.push_back(&member);
  }
  const Score best = Rate(view, set);
  int row = 1;
  for (size_t i = 0; i < best.rows.size() && best.rows[i] == with->rows[i]; ++i) ++row;
  return row;
}

}  // namespace regent::server
