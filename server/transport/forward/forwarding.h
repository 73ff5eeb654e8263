// The types that a Forwarder (forwarder.h), the proxy that passes clients' calls on to members, shares with its unary
// calls (forwarded_call.h) and streams (forwarded_stream.h). The Forwarder regularly lets each call *review* its
// member: a call that waits for a member tries again, and a call whose member no longer serves may give that member up.
//
// Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "server/transport/forward/member_links.h"
#include "server/transport/forward/upstream.h"

namespace regent::server {

// The health of the members at the time of a review.
struct Standing {
  MonotonicTime now;
  MemberLinks::Target best;                    // the member that would get a new call
  std::map<const Channel*, Service> services;  // how well the member on each channel serves (route.h)
  std::set<const Channel*> uploading;          // the channels that may still be sending large requests

  // Whether a call on `channel` should give up its member for `best`. Silence during an upload is no reason.
  bool IsWorthLeaving(const Channel* channel) const {
    const auto found = services.find(channel);
    const Service service = found == services.end() ? Service::kNone : found->second;
    return IsWorthMoving(service, best.service) && !(service == Service::kSilent && uploading.contains(channel));
  }
};

// A unary call or a stream in progress.
class Forwarded {
 public:
  virtual ~Forwarded() = default;
  // Called on the loop. Returns whether the call waits for something that newer health reports of the members might
  // change. The Forwarder then requests such reports sooner.
  virtual bool Review(const Standing& standing) = 0;
  // Ends the call, and gives the client the status `why`.
  virtual void End(const absl::Status& why) = 0;

  uint64_t arrival = 0;  // the call's sequence number, set by the Forwarder
};

// The context that all calls of one Forwarder use.
struct Forwarding {
  Loop& loop;
  Upstream& upstream;
  MemberLinks& links;
  const Duration election_timeout;
  const NodeMutants mutants;                       // bugs that tests plant
  std::function<void(const Forwarded&)> on_ended;  // each call reports its end here
  std::atomic<uint64_t> next_name;  // the source of the writes' idempotency keys; starts at a random value

  // Whether a call may keep waiting for a member. Otherwise returns the error for the client: ErrTimeout from `until`
  // on, or ErrNoLeader if the client requires a leader and no member responds.
  absl::Status MayWait(const api::Call& client, MonotonicTime until) const;
};

}  // namespace regent::server
