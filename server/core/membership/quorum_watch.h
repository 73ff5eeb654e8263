// While no leader is known, logs every few seconds which members this one waits for, and finally that there is one.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/contract/requests.h"
#include "server/base/runtime/loop.h"
#include "server/core/replica/raft_driver.h"
#include "server/transport/messages/transport.h"

namespace regent::server {

class QuorumWatch {
 public:
  // `members`: returns all known members, for their names. `on_waiting` runs with every log line about waiting.
  QuorumWatch(raft::NodeId self, Duration election_timeout, Loop& loop, Transport& transport, const RaftDriver& driver,
              std::function<std::vector<api::Member>()> members, std::function<void()> on_waiting);

  void Tick();

 private:
  std::vector<std::string> MissingVoters() const;  // empty: the connected voters form a quorum

  const raft::NodeId self_;
  const Duration election_timeout_;
  Loop& loop_;
  Transport& transport_;
  const RaftDriver& driver_;
  const std::function<std::vector<api::Member>()> members_;
  const std::function<void()> on_waiting_;
  std::optional<MonotonicTime> since_;  // since when there is no leader
  std::optional<MonotonicTime> said_;   // when that was last logged
};

// Returns "a", "a and b", or "a, b and c".
std::string JoinNames(const std::vector<std::string>& names);

}  // namespace regent::server
