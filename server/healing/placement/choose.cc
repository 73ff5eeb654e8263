#include "server/healing/placement/choose.h"

#include <algorithm>
#include <array>
#include <bit>
#include <map>
#include <optional>

#include "raft/planted_bug.h"

namespace regent::server {
namespace {

using MemberSet = uint32_t;  // one bit for each candidate

// How much a set has of each row; of two sets, the one with the smaller rank is better.
using Rank = std::array<uint32_t, static_cast<size_t>(Row::kIds) + 1>;

constexpr uint32_t kUnknownStep = 64;  // more than the exponent of any time

int Count(MemberSet set) { return std::popcount(set); }
int LargestOdd(size_t number) { return static_cast<int>(number == 0 ? 0 : number - 1 + number % 2); }

struct Best {
  MemberSet set;
  Rank rank;
};

// The eligible members as bit masks.
class Candidates {
 public:
  Candidates(const VotersView& view, const VotersMutants& mutants);

  size_t size() const { return members_.size(); }
  int voters() const { return Count(votes_); }
  MemberSet Find(raft::NodeId id) const;  // 0: not a candidate
  std::vector<raft::NodeId> Ids(MemberSet set) const;

  // The best set of this size that meets the majority rule and contains all of `required`.
  std::optional<Best> FindBest(int size, MemberSet required) const;
  // The best set of the right size: see choose.h.
  std::optional<Best> Choose(const VotersView& view) const;
  Why Compare(const Best& best) const;

 private:
  bool MeetsMajorityRule(MemberSet set, int size) const;
  Rank RankOf(MemberSet set, int size) const;
  void NoteLinks(const VotersView& view);
  bool IsFragile(MemberSet set) const;
  uint32_t Fragility(MemberSet set) const;

  const VotersMutants& mutants_;
  // By id, descending: of two sets of the same size, the larger number has the lower ids.
  std::vector<const MemberView*> members_;
  std::vector<uint32_t> steps_;  // the exponents of the times to make a write durable
  std::vector<MemberSet> zones_;
  std::vector<MemberSet> unlinked_;  // for each member; empty: no link is broken
  std::map<int, std::vector<MemberSet>>
      sound_;  // by size: the sets that are not fragile, without lost or drained members
  MemberSet votes_ = 0;
  MemberSet able_voters_ = 0;
  MemberSet lost_ = 0;
  MemberSet drained_ = 0;
  MemberSet slow_ = 0;
  MemberSet pressed_ = 0;
  MemberSet leader_ = 0;
};

bool IsEligible(const MemberView& member, const VotersMutants& mutants) {
  return member.votes || (member.started && (member.ready || PLANTED(mutants.choose_unready)));
}

Candidates::Candidates(const VotersView& view, const VotersMutants& mutants) : mutants_(mutants) {
  for (const bool votes : {true, false}) {
    for (const MemberView& member : view.members) {
      if (member.votes == votes && IsEligible(member, mutants) && members_.size() < kCandidatesMax) {
        members_.push_back(&member);
      }
    }
  }
  std::ranges::sort(members_, std::ranges::greater(), [](const MemberView* member) { return member->id; });
  std::map<std::string_view, MemberSet> zones;
  for (size_t i = 0; i < members_.size(); ++i) {
    const MemberView& member = *members_[i];
    const MemberSet bit = MemberSet{1} << i;
    if (member.votes) votes_ |= bit;
    if (member.votes && member.able) able_voters_ |= bit;
    if (member.lost) lost_ |= bit;
    if (member.drained || member.differs) drained_ |= bit;
    if (member.slow || member.failing) slow_ |= bit;
    if (member.strained || (member.busy && (!member.votes || PLANTED(mutants.move_at_peak)))) pressed_ |= bit;
    if (member.id == view.leader) leader_ |= bit;
    if (!member.zone.empty()) zones[member.zone] |= bit;
    const auto step = static_cast<uint64_t>(std::max<int64_t>(0, member.step.count()));
    steps_.push_back(step == 0 ? kUnknownStep : static_cast<uint32_t>(std::bit_width(step)));
  }
  for (const auto& [name, zone] : zones) zones_.push_back(zone);
  if (!PLANTED(mutants.ignore_broken_links)) NoteLinks(view);
}

void Candidates::NoteLinks(const VotersView& view) {
  for (const auto& [one_id, other_id] : view.broken_links) {
    const MemberSet one = Find(one_id), other = Find(other_id);
    if (one == 0 || other == 0) continue;
    unlinked_.resize(members_.size());
    unlinked_[std::countr_zero(one)] |= other;
    unlinked_[std::countr_zero(other)] |= one;
  }
  if (unlinked_.empty()) return;
  for (MemberSet set = 1; set < MemberSet{1} << members_.size(); ++set) {
    const bool may_vote = Count(set) % 2 == 1 && static_cast<size_t>(Count(set)) <= view.voters_max;
    if (may_vote && (set & (lost_ | drained_)) == 0 && !IsFragile(set)) sound_[Count(set)].push_back(set);
  }
}

bool Candidates::IsFragile(MemberSet set) const {
  const int majority = Count(set) / 2 + 1;
  if (unlinked_.empty() || majority >= Count(set)) return false;  // without any failure tolerance, links change nothing
  for (MemberSet failing = set; failing != 0; failing &= failing - 1) {
    const MemberSet rest = set & ~(failing & -failing);
    bool can_elect = false;
    for (MemberSet leaders = rest; leaders != 0 && !can_elect; leaders &= leaders - 1)
      can_elect = Count(rest & ~unlinked_[std::countr_zero(leaders)]) >= majority;
    if (!can_elect) return true;
  }
  return false;
}

uint32_t Candidates::Fragility(MemberSet set) const {
  if (!IsFragile(set)) return 0;
  int replaced = Count(set);
  if (const auto sound = sound_.find(Count(set)); sound != sound_.end()) {
    for (const MemberSet other : sound->second) replaced = std::min(replaced, Count(set & ~other));
  }
  return replaced;
}

MemberSet Candidates::Find(raft::NodeId id) const {
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i]->id == id) return MemberSet{1} << i;
  }
  return 0;
}

std::vector<raft::NodeId> Candidates::Ids(MemberSet set) const {
  std::vector<raft::NodeId> ids;
  for (size_t i = members_.size(); i-- > 0;) {
    if ((set >> i & 1) != 0) ids.push_back(members_[i]->id);
  }
  return ids;
}

bool Candidates::MeetsMajorityRule(MemberSet set, int size) const {
  const bool grows_from_one = voters() == 1 && size > 1;
  return grows_from_one || Count(set & able_voters_) > size / 2 || PLANTED(mutants_.ignore_able_voters);
}

Rank Candidates::RankOf(MemberSet set, int size) const {
  int largest_zone = 1;
  for (const MemberSet zone : zones_) largest_zone = std::max(largest_zone, Count(set & zone));
  const int minority = (size - 1) / 2;
  uint32_t steps = 0, shortage = 0;
  for (MemberSet rest = set; rest != 0; rest &= rest - 1) {
    steps += steps_[std::countr_zero(rest)];
    shortage += members_[std::countr_zero(rest)]->shortage;
  }

  Rank rank;
  const auto row = [&rank](Row name) -> uint32_t& { return rank[static_cast<size_t>(name)]; };
  row(Row::kLost) = Count(set & lost_);
  row(Row::kDrained) = Count(set & drained_);
  row(Row::kLinks) = Fragility(set);
  row(Row::kZone) = std::max(0, largest_zone - minority);
  row(Row::kSlow) = Count(set & slow_);
  row(Row::kPressure) = Count(set & pressed_);
  row(Row::kNewVoters) = Count(set & ~votes_);
  row(Row::kLeader) = Count(leader_ & ~set);
  row(Row::kStep) = steps;
  row(Row::kShortage) = shortage;
  row(Row::kIds) = ~set;
  return rank;
}

std::optional<Best> Candidates::FindBest(int size, MemberSet required) const {
  std::optional<Best> best;
  const MemberSet end = MemberSet{1} << members_.size();
  for (MemberSet set = (MemberSet{1} << size) - 1; set < end;) {
    if ((set & required) == required && MeetsMajorityRule(set, size)) {
      const Rank rank = RankOf(set, size);
      if (!best.has_value() || rank < best->rank) best = Best{.set = set, .rank = rank};
    }
    // The next larger number with as many bits: the lowest run of ones moves its highest bit up and the others down.
    const MemberSet lowest = set & -set;
    const MemberSet moved = set + lowest;
    set = moved | ((set ^ moved) / lowest >> 2);
  }
  return best;
}

std::optional<Best> Candidates::Choose(const VotersView& view) const {
  if (votes_ == 0) return std::nullopt;
  size_t members = members_.size();
  if (PLANTED(mutants_.shrink_after_failure)) {
    members = std::ranges::count_if(members_, [](const MemberView* member) { return member->able; });
  }
  const int wanted = std::max(1, LargestOdd(std::min(view.voters_max, members)));
  const int smallest = std::min(wanted, LargestOdd(voters()));
  for (int size = wanted; size >= smallest; size -= 2) {
    if (const std::optional<Best> best = FindBest(size, 0); best.has_value()) return best;
  }
  return std::nullopt;
}

Why Candidates::Compare(const Best& best) const {
  if (best.set == votes_) return Why::kUnchanged;
  const int size = Count(best.set);
  if (size != voters()) return size > voters() ? Why::kMoreVoters : Why::kFewerVoters;
  // A set with new voters is better only in the rows before kNewVoters.
  const Rank today = RankOf(votes_, size);
  const auto better = [&](Row row) { return best.rank[static_cast<size_t>(row)] < today[static_cast<size_t>(row)]; };
  if (better(Row::kLost)) return Why::kLost;
  if (better(Row::kDrained)) return Why::kDrained;
  if (better(Row::kLinks)) return Why::kLinks;
  if (better(Row::kZone)) return Why::kZone;
  return better(Row::kSlow) ? Why::kSlow : Why::kPressure;
}

bool Contains(const std::vector<raft::NodeId>& ids, raft::NodeId id) { return std::ranges::binary_search(ids, id); }

// "n1", "n1 and n2", "n1, n2 and n3"
std::string Join(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  return text;
}

std::string_view StateOf(const MemberView& member) {
  if (member.lost) return " (lost)";
  if (member.differs) return " (different data)";
  if (member.drained) return " (drained)";
  if (member.failing) return " (failing disk)";
  if (member.slow) return " (slow)";
  return member.strained ? " (under pressure)" : "";
}

}  // namespace

Choice Choose(const VotersView& view, const VotersMutants& mutants) {
  const Candidates candidates(view, mutants);
  const bool compared = std::ranges::count_if(view.members, &MemberView::votes) <= static_cast<int>(kCandidatesMax);
  const std::optional<Best> best = compared ? candidates.Choose(view) : std::nullopt;
  if (best.has_value()) return {.voters = candidates.Ids(best->set), .why = candidates.Compare(*best)};
  Choice today;
  for (const MemberView& member : view.members) {
    if (member.votes) today.voters.push_back(member.id);
  }
  return today;
}

std::string_view Name(Why why) {
  switch (why) {
    case Why::kUnchanged:
      return "unchanged";
    case Why::kMoreVoters:
      return "more-voters";
    case Why::kFewerVoters:
      return "fewer-voters";
    case Why::kLost:
      return "lost";
    case Why::kDrained:
      return "drained";
    case Why::kLinks:
      return "links";
    case Why::kZone:
      return "zone";
    case Why::kSlow:
      return "slow";
    case Why::kPressure:
      return "pressure";
  }
  return "unknown";
}

std::string Describe(const VotersView& view, const Choice& choice,
                     const std::function<std::string(raft::NodeId)>& name) {
  std::vector<std::string> joining;
  std::vector<std::string> leaving;
  for (const MemberView& member : view.members) {
    const bool chosen = Contains(choice.voters, member.id);
    if (chosen && !member.votes) joining.push_back(name(member.id));
    if (!chosen && member.votes) leaving.push_back(name(member.id) + std::string(StateOf(member)));
  }
  if (joining.empty() && leaving.empty()) return "";
  if (leaving.empty()) return Join(joining) + (joining.size() == 1 ? " becomes a voter" : " become voters");
  if (joining.empty()) {
    const std::string enough =
        choice.voters.size() == 1 ? "1 voter is" : std::to_string(choice.voters.size()) + " voters are";
    return Join(leaving) + (leaving.size() == 1 ? " no longer votes: " : " no longer vote: ") + enough + " enough";
  }
  const std::string text = Join(joining) + (joining.size() == 1 ? " replaces " : " replace ") + Join(leaving);
  if (choice.why == Why::kLinks) return text + " to avoid a broken link";
  return choice.why == Why::kZone ? text + " to spread the voters over the zones" : text;
}

WhyNot FindWhyNot(const VotersView& view, raft::NodeId id) {
  const auto member = std::ranges::find(view.members, id, &MemberView::id);
  if (member == view.members.end()) return WhyNot::kUnknown;
  const Choice choice = Choose(view);
  if (Contains(choice.voters, id)) return WhyNot::kChosen;
  if (!member->votes && !member->started) return WhyNot::kNotStarted;
  if (!member->votes && !member->ready) return member->lost ? WhyNot::kLost : WhyNot::kNotReady;
  const VotersMutants none;
  const Candidates candidates(view, none);
  const MemberSet required = candidates.Find(id);
  if (required == 0) return WhyNot::kNotCompared;
  const int size = static_cast<int>(choice.voters.size());
  const std::optional<Best> best = candidates.FindBest(size, 0);
  const std::optional<Best> with = candidates.FindBest(size, required);
  if (!best.has_value() || !with.has_value()) return WhyNot::kMajorityRule;
  size_t row = 0;
  while (with->rank[row] == best->rank[row]) ++row;  // the last row differs, because the sets do
  const auto why = static_cast<WhyNot>(static_cast<size_t>(WhyNot::kLost) + row);
  return why == WhyNot::kDrained && member->differs ? WhyNot::kDiffers : why;
}

std::string_view Text(WhyNot why) {
  switch (why) {
    case WhyNot::kChosen:
      return "";
    case WhyNot::kLost:
      return "it is lost";
    case WhyNot::kDrained:
      return "it is drained";
    case WhyNot::kLinks:
      return "a link between the voters would be broken";
    case WhyNot::kZone:
      return "too many voters would be in one zone";
    case WhyNot::kSlow:
      return "more voters would be slow";
    case WhyNot::kPressure:
      return "more voters would be under pressure";
    case WhyNot::kEnoughVoters:
      return "there are enough voters";
    case WhyNot::kLeader:
      return "the leader would change";
    case WhyNot::kStep:
      return "other members make writes durable faster";
    case WhyNot::kShortage:
      return "other members have less load, or more disk space or memory";
    case WhyNot::kIds:
      return "there are enough voters, and the ones with the lowest ids are chosen";
    case WhyNot::kUnknown:
      return "it is not a member";
    case WhyNot::kNotStarted:
      return "it has never started";
    case WhyNot::kNotReady:
      return "it is not ready: it has to be in sync without interruption for a while";
    case WhyNot::kMajorityRule:
      return "a majority of the new voters must be voters that respond today";
    case WhyNot::kNotCompared:
      return "the cluster has too many members that could vote";
    case WhyNot::kDiffers:
      return "its data differs from that of the other members";
  }
  return "unknown";
}

}  // namespace regent::server
