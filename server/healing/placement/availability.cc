#include "server/healing/placement/availability.h"

#include <algorithm>

#include "raft/planted_bug.h"
#include "server/healing/placement/pair.h"

namespace regent::server {
namespace {

// The number of able voters minus the majority. `votes` and `able` are functions of a member.
template <typename Votes, typename Able>
int CountSpareVoters(const VotersView& view, Votes votes, Able able) {
  int voters = 0;
  int able_voters = 0;
  for (const MemberView& member : view.members) {
    if (!votes(member)) continue;
    ++voters;
    if (able(member)) ++able_voters;
  }
  return able_voters - (voters / 2 + 1);
}

bool Votes(const MemberView& member) { return member.votes; }
bool IsAble(const MemberView& member) { return member.able; }

bool AreLinked(const MemberView& one, const MemberView& other) {
  return std::ranges::count(one.silent, other.id) == 0 && std::ranges::count(other.silent, one.id) == 0;
}

// Whether one of the able voters reaches a majority.
template <typename Votes, typename Able>
bool CanElect(const VotersView& view, Votes votes, Able able) {
  return std::ranges::any_of(view.members, [&](const MemberView& leader) {
    const auto follows = [&](const MemberView& member) { return able(member) && AreLinked(leader, member); };
    return votes(leader) && able(leader) && CountSpareVoters(view, votes, follows) >= 0;
  });
}

}  // namespace

int FailureTolerance(const VotersView& view) { return CountSpareVoters(view, Votes, IsAble); }

std::optional<std::pair<raft::NodeId, raft::NodeId>> FindMissingLink(const VotersView& view) {
  if (FailureTolerance(view) < 1) return std::nullopt;
  for (const MemberView& failed : view.members) {
    if (!failed.votes || IsStoppable(view, failed.id)) continue;
    const auto remains = [&](const MemberView& member) {
      return member.votes && member.able && member.id != failed.id;
    };
    for (const MemberView& one : view.members) {
      for (const MemberView& other : view.members) {
        if (remains(one) && remains(other) && !AreLinked(one, other)) return std::pair(one.id, other.id);
      }
    }
  }
  return std::nullopt;
}

bool IsStoppable(const VotersView& view, raft::NodeId id) {
  return CanElect(view, Votes, [id](const MemberView& member) { return member.able && member.id != id; });
}

std::map<std::string, bool> FindSurvivableZones(const VotersView& view) {
  std::map<std::string, bool> zones;
  for (const MemberView& candidate : view.members) {
    const std::string& zone = candidate.zone;
    if (zone.empty() || zones.contains(zone)) continue;
    const auto able = [&zone](const MemberView& member) { return member.able && member.zone != zone; };
    const auto remains = [&able](const MemberView& member) { return member.votes && able(member); };
    zones[zone] = EitherMayFail(view) ? std::ranges::any_of(view.members, remains) : CanElect(view, Votes, able);
  }
  return zones;
}

std::string_view Text(Block block) {
  switch (block) {
    case Block::kNone:
      return "";
    case Block::kNoQuorum:
      return "the quorum is lost";
    case Block::kNoNewQuorum:
      return "too few of the new voters respond, are in sync and reach each other";
    case Block::kFailure:
      return "a voter does not respond or is not in sync, and this change would not help";
  }
  return "unknown";
}

Permission MayChange(const VotersView& view, const Choice& choice, const VotersMutants& mutants) {
  const auto chosen = [&choice](const MemberView& member) {
    return std::ranges::binary_search(choice.voters, member.id);
  };
  const int before = FailureTolerance(view);
  const int after = CountSpareVoters(view, chosen, IsAble);
  const bool all_able =
      std::ranges::all_of(view.members, [](const MemberView& member) { return !member.votes || member.able; });
  const bool keeps_leader = std::ranges::binary_search(choice.voters, view.leader);
  Permission permission{.raises_tolerance = after > before || (after == before && choice.why == Why::kLinks)};
  const bool checked = !PLANTED(mutants.ignore_majorities);
  if (checked && before < 0) {
    permission.blocked_by = Block::kNoQuorum;
  } else if (checked && (after < 0 || (!keeps_leader && !CanElect(view, chosen, IsAble)))) {
    permission.blocked_by = Block::kNoNewQuorum;
  } else if (!permission.raises_tolerance && !all_able) {
    permission.blocked_by = Block::kFailure;
  }
  return permission;
}

}  // namespace regent::server
