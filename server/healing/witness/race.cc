#include "server/healing/witness/race.h"

#include "raft/planted_bug.h"

namespace regent::server {

Race::Request Race::next() const {
  switch (step_) {
    case Step::kLookAhead:
      return {Request::Kind::kGetOthers, round_, round_ > 2};
    case Step::kLookAtOwn:
      return {Request::Kind::kGetOwn, round_};
    case Step::kBid:
      return {Request::Kind::kPutOwn, round_};
    case Step::kLookBack:
      return {Request::Kind::kGetOthers, PLANTED(mutants_.lead_of_one_wins) ? round_ : round_ - 1};
  }
  return {};
}

Race::Outcome Race::On(Answer answer) {
  if (answer == Answer::kFailed) {
    if (PLANTED(mutants_.timeout_wins)) return Outcome::kWon;
    const bool goes_on =
        step_ == Step::kBid ? PLANTED(mutants_.put_is_not_awaited) : PLANTED(mutants_.failed_get_is_absent);
    if (!goes_on) return Outcome::kFailed;
  }
  const bool exists = answer == Answer::kDone;
  switch (step_) {
    case Step::kLookAhead:
      return GoTo(exists ? Step::kLookAtOwn : Step::kBid);
    case Step::kLookAtOwn:
      return exists ? GoTo(Step::kBid) : Outcome::kLost;
    case Step::kBid:
      return GoTo(round_ == 1 ? Step::kLookAhead : Step::kLookBack);
    case Step::kLookBack:
      return exists ? GoTo(Step::kLookAhead) : Outcome::kWon;
  }
  return Outcome::kFailed;
}

Race::Outcome Race::GoTo(Step step) {
  step_ = step;
  if (step == Step::kLookAhead) ++round_;
  return Outcome::kOpen;
}

}  // namespace regent::server
