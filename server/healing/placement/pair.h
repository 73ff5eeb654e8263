// Chooses the voters of a cluster that has too few members for three voters, but has a *witness*: a bucket that breaks
// the tie when two voters lose each other (server/healing/witness/witness.h). The two voters share a *pact*, a random
// number in Raft's configuration. At most one of them can *win* the pact at the witness, and is then a quorum by
// itself. A pact is *spent* when a member may have tried to win it, or when its witness has been stopped. All functions
// are pure.
//
// From most to least *fit*, a member is: healthy; slow; drained by an operator or in need of a repair; failing or about
// to stop. Two members vote, with a pact, while they are equally fit and both can use the witness. Otherwise, the
// fitter member votes alone, or the leader if they are equally fit.
//
// A pact ends when the leader has won it, when it is spent, and when one voter is less fit than the other. A pact
// outlasts an outage of the witness. A member that is only silent keeps its vote, because no change could be committed
// without a win. A standby (a member without a vote) gets no vote while it is drained or needs a repair. Any other
// standby gets a vote only once it has reported that it has the last change of the voters, so a winner does not return
// to a partner that has just failed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/healing/placement/view.h"

namespace regent::server {

struct PairChoice {
  // kPact:    two members vote, with a new pact.
  // kWon:     the leader has won the pact, and votes alone.
  // kNewPact: the leader votes alone, so that a new pact can follow if two voters are wanted.
  // kFitter:  the fitter member votes alone.
  enum class Why : uint8_t { kUnchanged, kPact, kWon, kNewPact, kFitter };
  Why why = Why::kUnchanged;
  std::vector<raft::NodeId> voters = {};  // ascending; empty if they are unchanged
};

// Whether these rules apply: there is a witness or a pact, and fewer than three members vote.
bool IsPair(const VotersView& view);
// The next set of voters. nullopt: the general function Choose (choose.h) decides, as when a third voter is possible.
std::optional<PairChoice> ChoosePair(const VotersView& view);
// A sentence for operators, such as "n1 votes alone, because n2 is drained". `name` returns a member's name.
// REQUIRES: the choice changes the voters.
std::string Describe(const VotersView& view, const PairChoice& choice,
                     const std::function<std::string(raft::NodeId)>& name);

// Whether another member could take over from the member `id`, now or after that other member's restart.
bool MayGetSuccessor(const VotersView& view, raft::NodeId id);
// Whether either of two voters could fail now, because the other one would win their pact.
bool EitherMayFail(const VotersView& view);

}  // namespace regent::server
