// Lets a member forward its clients' calls like a spare while it cannot answer them in time, because they may have no other
// endpoint:
//   * all calls, while a spare that has become a standby copies the data
//   * the calls for keys, watches, leases and logins, while its disk is slow (server/healing/health/own_progress.h) and another member
//     serves, except for very large lists. If the others then fail it, such a call returns to this member like to any other
//
// Each call is answered where it began. Streams of watches and renewals end with ErrStopped when they are on the wrong side:
// the member's own at once, forwarded ones a request timeout after the detour. etcd's clients resume them from their last
// revision.
//
// Serializable reads must not go back in time, although either side may be behind the other. So forwarded ones become
// linearizable. Those on this member are linearizable, too, until it has applied all that a forwarded call can have shown.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/transport/forward/forwarder.h"

namespace regent::server {

class Detour {
 public:
  // The functions must not wait for the disk, and must stay valid until Stop has returned.
  struct Parts {
    Forwarder::Parts forwarder;                             // its loop must not wait for the disk
    std::function<MemberLinks::Options()> links;            // with the present members
    std::function<void(bool)> set_clients_ahead;            // as Node::SetClientsAhead
    std::function<void(api::StatusDone)> catch_up;          // as Backend::AwaitState for a linearizable read
    std::function<void(bool)> on_forwarding = [](bool) {};  // whether new calls are forwarded
  };

  explicit Detour(Parts parts) : parts_(std::move(parts)) {}

  // Returns methods that run either `own` or their forwarded forms. They refer to this object.
  std::vector<api::Method> Wrap(std::vector<api::Method> own);

  // Forwards all calls until OnReady. Call it before the first call and before the other functions.
  void BeginWithoutData(MemberLinks::Options links);
  void OnReady();
  void OnSlowDisk(bool is_slow);

  // Ends the forwarded calls. The object must live until the answer to Parts::catch_up can no longer come.
  // REQUIRES: the loop has stopped.
  void Stop();

 private:
  enum class Scope : uint8_t { kNothing, kData, kAll };

  api::Method WrapUnary(api::Method own);
  api::Method WrapStream(api::Method own);
  // On the loop:
  void Begin(MemberLinks::Options links);
  void Review();
  void SetScope(Scope scope);
  void CatchUp();

  const Parts parts_;
  Loop& loop_ = parts_.forwarder.loop;
  Forwarder forwarder_{parts_.forwarder};
  std::atomic<Scope> scope_{Scope::kNothing};  // changes under the mutex
  Mutex mutex_;
  std::vector<std::weak_ptr<api::Call>> own_streams_ ABSL_GUARDED_BY(mutex_);  // some have ended

  // Owned by the loop:
  bool is_on_trip_ = false;  // the links run
  bool lacks_data_ = false;
  bool is_slow_ = false;
  MonotonicTime needed_at_;  // the last time
  uint64_t trips_ = 0;
};

}  // namespace regent::server
