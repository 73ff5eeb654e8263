// The failure detector of a cluster with two voters. It decides when a member has lost its *partner*, the other voter,
// and should ask the witness (an external tie-breaker, witness.h) for the right to continue alone. E is the election
// timeout.
//
//   * A leader has lost its partner after E without an answer, or after E without progress while the partner lacks
//     entries.
//   * A follower has lost its partner after E without a message from the partner as its leader. Three heartbeat
//     intervals suffice if the leader has also committed none of the follower's entries for E, because a leader whose
//     disk hangs sends heartbeats until it steps down.
//   * If the connection has closed, a silence of two heartbeat intervals suffices instead of E.
//   * A follower waits 0.4 E longer than a leader, or for 2.25 puts to the bucket if that is longer. So if only the
//     network link has failed, the leader can finish a running request, and its first bid is still there before the
//     follower looks for it. The leader then continues without a contest. This wait counts from the moment
//     when a leader would have lost its partner, so a connection that closes later does not shorten it.
//   * Until the two members have had contact since this process started, the timeout is 10 E: after a power failure,
//     both machines usually return.
//
// Owner: the raft loop. `now` never falls and does not include the time when this process slept.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class PartnerWatch {
 public:
  enum class Partner : uint8_t { kNone, kConnected, kDisconnected };

  PartnerWatch(Duration heartbeat_interval, Duration election_timeout, MonotonicTime now)
      : heartbeat_interval_(heartbeat_interval), election_timeout_(election_timeout), heard_at_(now) {}

  // Call it when the partner has answered this member as its leader (`leads` is true), or has sent it a message as the
  // leader (`leads` is false).
  void OnContact(bool leads, MonotonicTime now);
  // Call it at every heartbeat interval. If this member has entries on its disk that wait for the partner, `awaited` is
  // the last entry that the partner has acknowledged as a follower, or has committed as the leader. Otherwise, pass
  // nullopt.
  void Tick(Partner partner, std::optional<raft::Index> awaited, MonotonicTime now);

  // Whether the partner is lost by the rules above. `put_time`: how long a put to the witness's bucket takes.
  bool IsLost(Duration put_time, MonotonicTime now) const;

 private:
  const Duration heartbeat_interval_, election_timeout_;
  MonotonicTime heard_at_;
  std::optional<MonotonicTime> disconnected_at_;
  bool has_met_ = false;
  bool led_ = false;  // whether this member was the leader at heard_at_
  std::optional<raft::Index> awaited_;
  MonotonicTime awaited_since_;
};

}  // namespace regent::server
