#include "tests/server/healing/placement/check.h"

#include <algorithm>

#include "server/healing/placement/availability.h"
#include "tests/server/healing/placement/model.h"
#include "tests/server/healing/placement/random_view.h"
#include "tests/server/healing/placement/views.h"

namespace regent::server {
namespace {

struct Voters {
  int all = 0;
  int able = 0;
  int tolerance() const { return able - (all / 2 + 1); }
};

Voters CountVoters(const VotersView& view) {
  Voters voters;
  for (const MemberView& member : view.members) {
    voters.all += member.votes;
    voters.able += member.votes && member.able;
  }
  return voters;
}

std::string List(const std::vector<uint64_t>& ids) {
  std::string text;
  for (const uint64_t id : ids) text += " " + std::to_string(id);
  return text;
}

// What must hold when the voters change from those of `before` to those of `after`.
std::string CheckChange(const VotersView& before, const VotersView& after) {
  int able_today = 0;
  for (size_t i = 0; i < before.members.size(); ++i) {
    const MemberView& member = before.members[i];
    const bool joins = after.members[i].votes && !member.votes;
    if (joins && !(member.ready && member.started)) {
      return "the new voter " + std::to_string(member.id.value) + " is not ready";
    }
    able_today += after.members[i].votes && member.votes && member.able;
  }
  const Voters old_voters = CountVoters(before);
  const Voters new_voters = CountVoters(after);
  const bool fewer_wanted = static_cast<int>(before.voters_max) < old_voters.all;
  if (old_voters.tolerance() < 0 || new_voters.tolerance() < 0) return "a majority is not able";
  if (2 * able_today <= new_voters.all && old_voters.all > 1) {
    return "today's able voters are no majority of the new ones";
  }
  if (new_voters.all % 2 == 0) return "the number of voters is even";
  if (new_voters.all < old_voters.all - 1 + old_voters.all % 2 && !fewer_wanted) return "a failure reduced the voters";
  if (new_voters.tolerance() < old_voters.tolerance() && !fewer_wanted) return "the failure tolerance fell";
  return "";
}

// The cluster after the change. If the leader no longer votes, another able voter leads.
VotersView Change(const VotersView& before, const std::vector<raft::NodeId>& voters) {
  VotersView view = WithVoters(before, voters);
  if (std::ranges::count(voters, view.leader) == 0) {
    const auto next = std::ranges::find_if(view.members, [](const MemberView& m) { return m.votes && m.able; });
    view.leader = next == view.members.end() ? raft::kNobody : next->id;
  }
  return view;
}

// For one member that does not vote, the reason must be the one of the model.
std::string CheckWhyNot(const VotersView& view, const std::vector<uint64_t>& chosen) {
  for (const MemberView& member : view.members) {
    const bool eligible = member.votes || (member.ready && member.started);
    if (!eligible || std::ranges::count(chosen, member.id.value) > 0) continue;
    const WhyNot why = FindWhyNot(view, member.id);
    const int row = why == WhyNot::kMajorityRule ? 0 : static_cast<int>(why);
    const int expected = ModelLosingRow(view, chosen, member.id);
    if (row == expected) return "";
    return "member " + std::to_string(member.id.value) + " loses in row " + std::to_string(expected) + ", not " +
           std::to_string(row);
  }
  return "";
}

// The majority rule lets two voters grow to 3, 5, 9 and 15, so clusters of more than 7 members may need four changes.
// Three voters that must get away from broken links can be replaced only one at a time, which takes up to two more.
size_t ChangesMax(const VotersView& view) {
  return (view.members.size() <= 7 ? 3 : 4) + (view.broken_links.empty() ? 0 : 2);
}

}  // namespace

std::string Check(VotersView view, const VotersMutants& mutants, Counters& counters) {
  for (size_t changes = 0;; ++changes) {
    const std::string context = " after " + std::to_string(changes) + " changes, in the view\n" + Print(view);
    const Choice choice = Choose(view, mutants);
    ++counters.choices[static_cast<size_t>(choice.why)];
    const VotersView next = Change(view, choice.voters);
    const bool unchanged = std::ranges::equal(view.members, next.members, {}, &MemberView::votes, &MemberView::votes);
    if (unchanged != (choice.why == Why::kUnchanged)) return "the reason is wrong" + context;
    const bool granted = !unchanged && MayChange(view, choice, mutants).granted();
    if (granted) {
      if (const std::string error = CheckChange(view, next); !error.empty()) return error + context;
    }
    const std::vector<uint64_t> expected = ModelChoose(view);
    if (Numbers(choice.voters) != expected) {
      return "the choice is" + List(Numbers(choice.voters)) + ", the model's" + List(expected) + context;
    }
    if (changes == 0) {
      if (const std::string error = CheckWhyNot(view, expected); !error.empty()) return error + context;
    }
    if (!granted) {
      counters.blocked += !unchanged;
      ++counters.views_by_changes[changes];
      return "";
    }
    if (changes == ChangesMax(view)) return "the voters are not stable" + context;
    view = next;
  }
}

}  // namespace regent::server
