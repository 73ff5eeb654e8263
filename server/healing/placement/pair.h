// Chooses the voters of a cluster that has a witness (server/healing/witness) and too few members for three voters. All functions are pure.
//
// Two members vote, with a pact, while they are equally fit and both can use the witness. Otherwise the fitter one votes alone, or
// the leader. A pact ends when the leader has won it, when it is spent, and when one voter is less fit than the other. It outlasts
// an outage of the witness. A member that is only silent keeps its vote, because without a win, no change could be committed.
// A standby that is drained or needs a repair gets no vote. Any other gets one only once it has reported the last change,
// so a winner does not return to a partner that has just failed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/healing/placement/view.h"

namespace regent::server {

struct PairChoice {
  enum class Why : uint8_t { kUnchanged, kPact, kWon, kNewPact, kFitter };
  Why why = Why::kUnchanged;
  std::vector<raft::NodeId> voters = {};  // ascending; empty if they are unchanged
};

// Whether these rules apply: there is a witness or a pact, and fewer than three members vote.
bool IsPair(const VotersView& view);
// nullopt: Choose (choose.h) decides.
std::optional<PairChoice> ChoosePair(const VotersView& view);
// A sentence for operators. REQUIRES: the choice changes the voters.
std::string Describe(const VotersView& view, const PairChoice& choice,
                     const std::function<std::string(raft::NodeId)>& name);

// Whether another member could take over from this one, now or after its restart.
bool MayGetSuccessor(const VotersView& view, raft::NodeId id);
// Whether either of two voters could fail now, because the other one would win their pact.
bool EitherMayFail(const VotersView& view);

}  // namespace regent::server
