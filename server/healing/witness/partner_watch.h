// Decides when a member has lost its partner, so that it races. E is the election timeout.
//
// A leader has lost it after E without an answer, or without progress while the partner lacks entries; a follower after E without a
// message of its leader. Two heartbeats suffice if the connection has closed. A member that did not lead waits 0.4 E longer, so that
// a leader that only lost the link wins without a contest. Until the two have worked together, the limit is 10 E: after a power
// failure, both machines usually return.
//
// Owner: the raft loop. `now` never falls and does not include the time when this process slept.
#pragma once

#include <optional>

#include "raft/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class PartnerWatch {
 public:
  PartnerWatch(Duration heartbeat_interval, Duration election_timeout, MonotonicTime now)
      : heartbeat_interval_(heartbeat_interval), election_timeout_(election_timeout), heard_at_(now) {}

  // The partner has followed this member, or led it.
  void OnContact(bool leads, MonotonicTime now);
  // Call it at every heartbeat interval. `awaited`: the partner's last entry, while this member leads and has more on its disk.
  void Tick(bool has_partner, std::optional<raft::Index> awaited, MonotonicTime now);

  bool IsLost(bool is_connected, MonotonicTime now) const;

 private:
  const Duration heartbeat_interval_, election_timeout_;
  MonotonicTime heard_at_;
  bool has_met_ = false;
  bool led_ = false;  // at heard_at_
  std::optional<raft::Index> awaited_;
  MonotonicTime awaited_since_;
};

}  // namespace regent::server
