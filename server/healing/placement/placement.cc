#include "server/healing/placement/placement.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "raft/planted_bug.h"
#include "server/healing/placement/choose.h"

namespace regent::server {
namespace {

using CopyWhy = CopyChoice::Why;

constexpr int kVoterChangesMax = 4;  // until the voters are stable
constexpr int kRelievedMax = 3;
constexpr size_t kCopiesForLinksMax = 3;  // beyond the wanted ones

bool IsInSync(const MemberView& member) { return member.ready && !member.differs; }

// The other copies in the node's zone.
size_t Neighbours(const VotersView& view, const MemberView& node) {
  if (node.zone.empty()) return 0;
  return std::ranges::count_if(view.members, [&node](const MemberView& member) {
    return !member.gone && member.id != node.id && member.zone == node.zone;
  });
}

// Less is better.
auto RankAsCopy(const VotersView& view, const MemberView& node) {
  return std::tuple(node.gone, node.drained, Neighbours(view, node), node.strained, node.busy, node.shortage, node.id);
}

// The best one first.
std::vector<const MemberView*> EligibleSpares(const PlacementView& view, const VotersMutants& mutants) {
  std::vector<const MemberView*> spares;
  for (const MemberView& spare : view.spares) {
    if (spare.ready && !spare.drained && (spare.has_room || PLANTED(mutants.copy_without_room)))
      spares.push_back(&spare);
  }
  std::ranges::sort(spares, {}, [&view](const MemberView* spare) { return RankAsCopy(view.voters, *spare); });
  return spares;
}

// Changes the voters as the controller will when no member is busy any more. Returns whether it has.
bool SettleVoters(VotersView& view) {
  for (MemberView& member : view.members) member.busy = false;
  int changes = 0;
  for (; changes < kVoterChangesMax; ++changes) {
    const Choice choice = Choose(view);
    if (choice.why == Why::kUnchanged) break;
    for (MemberView& member : view.members) member.votes = std::ranges::binary_search(choice.voters, member.id);
  }
  return changes > 0;
}

VotersView WithStandby(VotersView view, MemberView spare) {
  spare.started = spare.reports = spare.may_be_spare = true;
  view.members.insert(std::ranges::lower_bound(view.members, spare.id, {}, &MemberView::id), spare);
  return view;
}

// Rule 3. All spares look alike here, so only the best one is tried.
CopyChoice FindCopyForLink(const PlacementView& view, const VotersMutants& mutants) {
  const auto copies = static_cast<size_t>(std::ranges::count(view.voters.members, false, &MemberView::gone));
  if (view.voters.broken_links.empty() || copies >= std::min(kMembersMax, view.copies_wanted + kCopiesForLinksMax))
    return {};
  const std::vector<const MemberView*> spares = EligibleSpares(view, mutants);
  if (spares.empty()) return {};
  VotersView later = view.voters;
  for (MemberView& member : later.members) {
    if (member.votes) member.drained = false;  // or Choose would name the drain as its reason, whatever the links
    if (member.votes || member.gone) continue;
    member.started = member.able = member.ready = true;
    member.lost = false;
  }
  SettleVoters(later);
  const bool helps = Choose(WithStandby(std::move(later), *spares.front()), mutants).why == Why::kLinks;
  return helps ? CopyChoice{CopyWhy::kLinks, spares.front()->id} : CopyChoice();
}

bool IsStandbyWithBrokenLink(const VotersView& view, const MemberView& member) {
  return !member.votes && std::ranges::any_of(view.broken_links, [&member](const MemberLink& link) {
    return link.first == member.id || link.second == member.id;
  });
}

const MemberView* FindSurplus(const VotersView& view, size_t copies_wanted, const VotersMutants& mutants) {
  const auto is_sound = [&view](const MemberView& member) {
    return IsInSync(member) && !IsStandbyWithBrokenLink(view, member);
  };
  const auto counts = [&](const MemberView& member) {
    return is_sound(member) || (PLANTED(mutants.drop_early) && !member.gone);
  };
  const auto in_sync = static_cast<size_t>(std::ranges::count_if(view.members, counts));
  const MemberView* worst = nullptr;
  for (const MemberView& member : view.members) {
    const bool may_leave = !member.votes && member.may_be_spare && member.reports && (is_sound(member) || member.gone);
    if (!may_leave || in_sync - (counts(member) ? 1 : 0) < copies_wanted) continue;
    if (worst == nullptr || RankAsCopy(view, *worst) < RankAsCopy(view, member)) worst = &member;
  }
  return worst;
}

// What the cluster gains if the spare gets a copy, and the worst standby then gives up its own.
CopyWhy FindGain(const PlacementView& view, const MemberView& spare, const VotersMutants& mutants) {
  VotersView next = WithStandby(view.voters, spare);
  SettleVoters(next);
  const MemberView* const leaving = FindSurplus(next, view.copies_wanted, mutants);
  if (leaving == nullptr || leaving->gone) return CopyWhy::kUnchanged;
  const size_t before = Neighbours(next, *leaving), after = Neighbours(next, spare);
  if (after < before || PLANTED(mutants.move_without_gain)) return CopyWhy::kZone;
  if (after > before || !leaving->strained || spare.strained) return CopyWhy::kUnchanged;
  const auto was_relieved = [](const MemberView& one) { return one.relieved && !one.busy; };
  return std::ranges::count_if(view.spares, was_relieved) < kRelievedMax ? CopyWhy::kPressure : CopyWhy::kUnchanged;
}

CopyChoice FindMove(const PlacementView& view, const VotersMutants& mutants) {
  size_t copies = 0;
  bool may_gain = false;
  for (const MemberView& member : view.voters.members) {
    if (member.gone) continue;
    if (!IsInSync(member)) return {};
    ++copies;
    may_gain = may_gain || member.strained || Neighbours(view.voters, member) > 0;
  }
  if (!may_gain || copies != view.copies_wanted || copies >= kMembersMax) return {};
  std::set<std::string_view> tried;  // all zones without a copy are alike
  for (const MemberView* spare : EligibleSpares(view, mutants)) {
    if (spare->busy && !spare->strained) continue;  // it will be either calm or strained
    if (!tried.insert(Neighbours(view.voters, *spare) == 0 ? std::string_view() : spare->zone).second) continue;
    if (const CopyWhy why = FindGain(view, *spare, mutants); why != CopyWhy::kUnchanged) return {why, spare->id};
  }
  return {};
}

std::string_view WhyNoCopy(const VotersView& view, const MemberView& best, const MemberView& spare) {
  if (!spare.able) return "it does not respond";
  if (!spare.has_room) return "it has too little disk space";
  if (spare.drained) return "it is drained";
  if (!spare.ready) return "it is not ready: it has to respond without interruption for a while";
  if (best.id == spare.id) return "there are enough copies; it is the next in line";
  if (Neighbours(view, best) < Neighbours(view, spare)) return "spares in zones with fewer copies come first";
  if (std::pair(best.strained, best.busy) < std::pair(spare.strained, spare.busy))
    return "it is under pressure, so other spares come first";
  if (best.shortage < spare.shortage) return "spares with less load, or more disk space or memory, come first";
  return "other spares are as good, and come first";
}

}  // namespace

bool LacksCopy(const PlacementView& view, const VotersMutants& mutants) {
  const std::vector<MemberView>& members = view.voters.members;
  const auto is_away = [](const MemberView& member) { return member.gone || (member.lost && !member.reports); };
  const size_t present = members.size() - std::ranges::count_if(members, is_away);
  const size_t gone = PLANTED(mutants.count_gone_copies) ? 0 : std::ranges::count_if(members, &MemberView::gone);
  return members.size() - gone < view.copies_wanted || present < view.voters.voters_max;
}

CopyChoice ChooseCopy(const PlacementView& view, const VotersMutants& mutants) {
  if (LacksCopy(view, mutants)) {
    const std::vector<const MemberView*> spares = EligibleSpares(view, mutants);
    return spares.empty() ? CopyChoice() : CopyChoice{CopyWhy::kMissing, spares.front()->id};
  }
  if (VotersView settled = view.voters; SettleVoters(settled)) return {};
  if (const CopyChoice choice = FindCopyForLink(view, mutants); choice.why != CopyWhy::kUnchanged) return choice;
  const MemberView* const surplus = FindSurplus(view.voters, view.copies_wanted, mutants);
  return surplus != nullptr ? CopyChoice{CopyWhy::kSurplus, surplus->id} : FindMove(view, mutants);
}

std::string Describe(const CopyChoice& choice, const std::function<std::string(raft::NodeId)>& name) {
  switch (choice.why) {
    case CopyWhy::kUnchanged:
      break;
    case CopyWhy::kMissing:
      return name(choice.id) + " becomes a standby: a copy is missing";
    case CopyWhy::kSurplus:
      return name(choice.id) + " becomes a spare: there are enough copies";
    case CopyWhy::kLinks:
      return name(choice.id) + " becomes a standby to avoid a broken link between the voters";
    case CopyWhy::kZone:
      return name(choice.id) + " becomes a standby to spread the copies over the zones";
    case CopyWhy::kPressure:
      return name(choice.id) + " becomes a standby to relieve a member under pressure";
  }
  return "";
}

std::vector<std::string_view> WhyNoCopies(const PlacementView& view, const CopyChoice& choice) {
  const std::vector<const MemberView*> eligible = EligibleSpares(view, {});
  std::vector<std::string_view> reasons;
  reasons.reserve(view.spares.size());
  for (const MemberView& spare : view.spares) {
    reasons.push_back(
        choice.id == spare.id ? "" : WhyNoCopy(view.voters, eligible.empty() ? spare : *eligible.front(), spare));
  }
  return reasons;
}

}  // namespace regent::server
