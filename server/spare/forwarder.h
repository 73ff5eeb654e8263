// Serves all methods of the API by forwarding them to the member that member_links.h has chosen.
//
//   * The calls of a member that has failed end with Unavailable. The outcome of a write is unknown then.
//   * The streams of a member that has not served for 3 election timeouts end in the same way, if another member serves.
//
// Only unary reads are sent again (repeated_read.h). etcd's clients resume watches from their last revision. While no member
// responds, each attempt waits for up to the request timeout.
//
// Threads: any.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "api/service/call.h"
#include "server/runtime/mutex.h"
#include "server/runtime/response_memory.h"
#include "server/runtime/thread_loop.h"
#include "server/spare/grpc_client.h"
#include "server/spare/member_links.h"

namespace regent::server {

class Forwarder {
 public:
  struct Options {
    MemberLinks::Options links;
    std::string certificate, private_key;  // as for GrpcClient
    Duration request_timeout{0};
    std::shared_ptr<const ResponseMemory> response_memory = std::make_shared<ResponseMemory>();
  };

  explicit Forwarder(Options options);
  ~Forwarder() { Stop(); }

  // They refer to this object.
  std::vector<api::Method> Methods();
  // A unary call of this node itself. `done` runs on any thread.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  void Ask(const char* path, std::string_view request, MonotonicTime deadline, Done done);

  MemberLinks& links() { return links_; }  // the owner starts them

  // Ends the open streams with ErrStopped.
  void EndStreams();
  // Ends all calls with ErrStopped. Later ones get the same error.
  void Stop();

 private:
  struct Waiting {
    std::shared_ptr<Forwarded> call;
    MonotonicTime until;
  };

  void Send(std::shared_ptr<Forwarded> call, bool needs_leader);
  // After a pause, in which the links can notice a member's end. False: it cannot wait.
  bool SendLater(std::shared_ptr<Forwarded> call);
  MemberLinks::Carrier MakeCarrier();
  // On the forwarder's thread:
  void EndStrandedCalls();
  void StartWaiting();

  const Duration request_timeout_;
  const std::shared_ptr<const ResponseMemory> response_memory_;
  GrpcClient client_;
  Mutex mutex_;
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  ThreadLoop loop_{{.name = "spare"}};
  MemberLinks links_;
};

}  // namespace regent::server
