// Simulated machines that join with tokens, and some that must be refused: copies of members, and machines with a token that
// is used up. Checks that no token admits more machines than it may.
//
// A machine that is admitted appears in the member list; MembershipClient starts it then.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "server/app/node.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

struct JoinCounters {
  uint64_t tokens = 0, joined = 0, refused = 0, copies_refused = 0, names_taken_over = 0;
};

class JoinClient {
 public:
  // `broken` is called with the first broken guarantee. `done` of the functions below runs on the loop.
  JoinClient(Loop& loop, uint64_t seed, std::function<void(std::string)> broken, JoinCounters& counters)
      : loop_(loop), random_(seed), broken_(std::move(broken)), counters_(counters) {}

  // A new machine joins through the node. `name`: of a lost member that it replaces; empty: a new one.
  void Join(server::Node& node, const std::string& name, server::Loop::Task done);
  // A copy of a member tries to join.
  void JoinAsCopy(server::Node& node, const std::vector<api::Member>& members, server::Loop::Task done);

 private:
  enum class Kind : uint8_t { kNew, kReplacement, kCopy };  // kReplacement: under the name of a lost member
  struct Token {
    std::string secret;
    uint64_t uses = 0;
    std::set<uint64_t> joined;
  };

  void Ask(server::Node& node, server::JoinRequest request, Kind kind, server::Loop::Task done);
  void OnJoined(Token& token, const server::JoinAnswer& answer, Kind kind);

  Loop& loop_;
  std::mt19937_64 random_;
  const std::function<void(std::string)> broken_;
  JoinCounters& counters_;
  std::shared_ptr<Token> token_;
  uint64_t machines_ = 0;
};

}  // namespace regent::sim
