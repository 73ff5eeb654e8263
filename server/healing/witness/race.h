// The race for a pact: two members that have lost each other put *bids* into a bucket, and at most one of them wins.
//
//   for n = 1, 2, …:
//     if the other's bid n exists, and then the own one does not: lost
//     put the own bid n, and wait for success
//     if n > 1 and the other's bid n-1 is absent: won
//     if n > 1: pause at random
//
// Once a member has won at n, the other one meets its bid n before it can put its own. So the race needs no conditional put, which
// some servers ignore. It only needs a get that sees every finished put, and bids that stay. A winner wins each later race, too.
//
// A Race is pure: its owner sends the requests. After a failure, a new one begins at 1.
#pragma once

#include <cstdint>

#include "server/base/planted/mutants.h"

namespace regent::server {

class Race {
 public:
  struct Request {
    enum class Kind : uint8_t { kGetOthers, kGetOwn, kPutOwn };
    Kind kind = Kind::kGetOthers;
    uint64_t bid = 1;
    bool pauses = false;  // before the request, for a random time
  };
  enum class Answer : uint8_t { kDone, kAbsent, kFailed };  // only NotFound means absent
  enum class Outcome : uint8_t { kOpen, kWon, kLost, kFailed };

  explicit Race(RaceMutants mutants = {}) : mutants_(mutants) {}

  Request next() const;
  // The answer to next(). REQUIRES: the race is open.
  Outcome On(Answer answer);

  auto operator<=>(const Race&) const = default;

 private:
  enum class Step : uint8_t { kLookAhead, kLookAtOwn, kBid, kLookBack };

  Outcome GoTo(Step step);

  RaceMutants mutants_;
  uint64_t round_ = 1;
  Step step_ = Step::kLookAhead;
};

}  // namespace regent::server
