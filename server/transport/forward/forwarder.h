// Serves the methods of the API by forwarding them to the member that member_links.h has chosen. It keeps the calls
// (forwarded_call.h) and streams (forwarded_stream.h), and lets them review their members regularly.
//
// Threads: any. Stop the loop and the channels before the object is destroyed.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/transport/forward/forwarded_call.h"

namespace regent::server {

class Forwarder {
 public:
  struct Parts {
    Loop& loop;
    Upstream& upstream;
    OpenMemberChannel open;
    Duration election_timeout{0};
    uint64_t seed = 0;  // must be random
    NodeMutants mutants = {};
  };

  explicit Forwarder(Parts parts);

  MemberLinks& links() { return links_; }  // the owner starts them

  // They refer to this object.
  std::vector<api::Method> Methods();
  void Forward(ForwardedCall::Parts call);
  // Null: there is no room for it, and `client` is untouched.
  std::unique_ptr<api::StreamHandler> Open(const api::MethodFacts& method, const std::shared_ptr<api::Call>& client);
  // A call of spare_wire.h by this node itself. `facts` is a constant. `done` runs on any thread.
  void Ask(const api::MethodFacts& facts, std::string_view request, MonotonicTime deadline,
           api::Done<std::string> done);

  // These end calls with ErrStopped. After Stop, later ones get the same error.
  void EndStreams() { EndAll(streams_); }
  void EndCalls();
  void Stop();

 private:
  using Kept = std::map<uint64_t, std::shared_ptr<Forwarded>>;  // in the order of their arrival

  bool Keep(Kept& kept, const std::shared_ptr<Forwarded>& one);
  void Forget(const Forwarded& one);
  std::vector<std::shared_ptr<Forwarded>> Copy(const Kept& kept);
  void EndAll(const Kept& kept);
  // On the loop:
  bool Review(bool with_streams);  // true: some wait for a member
  void Tick();

  Loop& loop_;
  MemberLinks links_;
  Forwarding forwarding_;
  Mutex mutex_;
  Kept calls_, streams_;  // guarded by the mutex
  uint64_t arrivals_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_ticking_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  bool streams_wait_ = false;  // owned by the loop
};

}  // namespace regent::server
