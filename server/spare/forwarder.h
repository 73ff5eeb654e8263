// Serves all methods of the API by forwarding them to a member (route.h chooses it).
//
// The forwarder keeps a connection to every member, and sends a report on each one per election timeout (E). The answers say
// which members serve, and who the members are.
//
//   * A member whose connection has closed gets no new call.
//   * A member that has sent nothing for 3 E has failed: its calls end with Unavailable. The outcome of a write is unknown then.
//   * The streams of a member that has not served for 3 E end in the same way, if another member serves.
//   * A member whose history is behind the latest one that has served gets no new call, and its list of members is ignored.
//     Nor does a member that `regent recover` has separated from members that still serve.
//
// Nothing is sent again. etcd's clients repeat reads, and resume watches from their last revision. While no member responds, a
// call waits for up to the request timeout.
//
// Threads: any.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "api/service/call.h"
#include "server/replica/spare_report.h"
#include "server/runtime/mutex.h"
#include "server/runtime/response_memory.h"
#include "server/runtime/thread_loop.h"
#include "server/spare/grpc_client.h"

namespace regent::server {

class Forwarder {
 public:
  struct Options {
    uint64_t self = 0;                     // this node's ID
    std::string certificate, private_key;  // as for GrpcClient
    std::vector<ListedMember> members;     // until one of them names others
    KnownHistory history;                  // until a member serves with a later one
    Duration election_timeout{0};
    Duration request_timeout{0};
    // The next two run on the forwarder's thread, and must not block.
    std::function<SpareReport()> describe;
    // An answer of the chosen member.
    std::function<void(const SpareAnswer&)> on_answer = [](const SpareAnswer&) {};
    std::shared_ptr<const ResponseMemory> response_memory = std::make_shared<ResponseMemory>();
  };

  explicit Forwarder(Options options);
  ~Forwarder() { Stop(); }

  // They refer to this object.
  std::vector<api::Method> Methods();
  // A unary call of this node itself. `done` runs on any thread.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  void Ask(const char* path, std::string_view request, MonotonicTime deadline, Done done);

  // The last answer of the chosen member. Null: no member responds.
  std::shared_ptr<const SpareAnswer> answer();
  // The members, those that respond first.
  std::vector<ListedMember> members();
  KnownHistory history();  // the latest one with which a member has served
  void SetMembers(std::vector<ListedMember> members);

  // Ends the open streams with ErrStopped.
  void EndStreams();
  // Ends all calls with ErrStopped. Later ones get the same error.
  void Stop();

 private:
  struct Link {
    ListedMember member;
    std::shared_ptr<GrpcChannel> channel;  // null: the next report opens one
    size_t attempts = 0;                   // selects the peer URL
    bool is_reporting = false;
    HistoryMark expected;  // the latest when the report was sent: any member that is up to date answers with it
    bool has_other_history = false;
    std::shared_ptr<const SpareAnswer> answer;  // the last one on this channel
    std::optional<MonotonicTime> served_at;
  };
  struct Waiting {
    std::shared_ptr<Forwarded> call;
    MonotonicTime until;
  };

  void Send(std::shared_ptr<Forwarded> call, bool needs_leader);
  const Link* Choose() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Serves(const Link& link) const;
  void CompareHistory(Link& link, const SpareAnswer& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // On the forwarder's thread:
  void Tick();
  void Report(bool only_to_new);
  void OnAnswer(uint64_t member, const std::shared_ptr<GrpcChannel>& channel, const absl::StatusOr<std::string>& bytes);
  void Adopt(const std::vector<ListedMember>& members);
  void EndStrandedCalls();
  void StartWaiting();

  const Options options_;
  const MonotonicTime begun_;
  GrpcClient client_;
  Mutex mutex_;
  std::map<uint64_t, Link> links_ ABSL_GUARDED_BY(mutex_);  // by member
  std::string zone_ ABSL_GUARDED_BY(mutex_);
  KnownHistory history_ ABSL_GUARDED_BY(mutex_) = options_.history;
  uint64_t chosen_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  ThreadLoop loop_{{.name = "spare"}};
};

}  // namespace regent::server
