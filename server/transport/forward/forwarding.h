// What the calls of one Forwarder share. Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "server/transport/forward/member_links.h"
#include "server/transport/forward/upstream.h"

namespace regent::server {

// The members as a call's review sees them.
struct Standing {
  MonotonicTime now;
  MemberLinks::Target best;
  std::map<const Channel*, Service> services;
  std::set<const Channel*> uploading;  // as in Upstream

  bool IsWorthLeaving(const Channel* channel) const {
    const auto found = services.find(channel);
    const Service service = found == services.end() ? Service::kNone : found->second;
    return IsWorthMoving(service, best.service) && !(service == Service::kSilent && uploading.contains(channel));
  }
};

// A call or a stream that has not ended.
class Forwarded {
 public:
  virtual ~Forwarded() = default;
  // On the loop. Returns whether it waits for something that newer reports might change.
  virtual bool Review(const Standing& standing) = 0;
  virtual void End(const absl::Status& why) = 0;

  uint64_t arrival = 0;  // set by the Forwarder
};

struct Forwarding {
  Loop& loop;
  Upstream& upstream;
  MemberLinks& links;
  const Duration election_timeout;
  const NodeMutants mutants;
  std::function<void(const Forwarded&)> on_ended;
  std::atomic<uint64_t> next_name;  // begins at random

  // For a call that has to wait for a member; an error: it must not.
  absl::Status MayWait(const api::Call& client, MonotonicTime until) const;
};

}  // namespace regent::server
