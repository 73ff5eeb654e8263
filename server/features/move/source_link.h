// The client with which one member of Regent calls the old etcd or kine (the *source*) during a live move, an online
// migration. A SourceLink keeps a connection to each member of the source, checks their health with probes, fails over
// between them, and logs in with the move's credentials. A `member` is an index into the source's URLs.
//
// A member of the source is chosen for calls only after it has shown the expected cluster ID. The link repeats a call
// only if the source has refused its login token.
//
// Threads: any. Callbacks run on any thread, and must not block.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/features/move/move_options.h"
#include "server/features/move/source_wire.h"

namespace regent::server {

class SourceLink : public std::enable_shared_from_this<SourceLink> {
 public:
  // The callbacks for the responses of a stream.
  struct Receiver {
    std::function<void(std::string)> on_message;
    absl::AnyInvocable<void(absl::Status)> on_end;
    // Back-pressure: after this returns true, no message arrives until the owner calls StreamHandler::OnSent.
    std::function<bool()> is_full = [] { return false; };
  };

  // If `source.cluster_id` is 0, the link accepts any cluster. `clock` must outlive the calls. `preferred` may be any
  // number, and selects the member that gets the calls while it works. Regent's nodes pass different numbers to spread
  // their calls. The last of several members is never preferred, because the leader asks that member to hash its data
  // for comparison with the copy, which stalls the member.
  SourceLink(storage::MoveSource source, const MoveOptions& options, const Loop& clock, uint64_t preferred = 0);

  const storage::MoveSource& source() const { return source_; }
  size_t size() const { return source_.urls.size(); }

  // Sends the health probes that are due. Also aborts the calls to a member that hangs, if another member works. Call
  // it several times a second.
  void Probe();
  // The member for new calls, which is the preferred member while that works. Unavailable, with the causes, if none
  // works.
  absl::StatusOr<size_t> Choose();
  absl::Status FailureOf(size_t member);  // the error of the member's last probe, or OK
  std::vector<std::string> Failures();    // "URL: cause" for each member whose last probe has failed
  bool HasSoundMember();                  // whether the last probe of any member has succeeded
  // Whether anything accepts connections at the member's URL. Blocks for a few seconds at most.
  bool IsListening(size_t member) { return channel(member)->IsListening(); }
  void EndStreams();  // aborts all open streams

  // Describes a call that is forwarded for a client. Such a call counts toward the node's memory limit
  // (server/transport/forward/upstream.h).
  struct OfClient {
    const api::Call* call = nullptr;  // lives until `done` has run; may be null
    uint64_t shape = 0;  // predicts the response's size: ShapeOf in server/transport/forward/attempt_rules.h; 0: small
    bool writes = false;
  };
  // Sends a unary request, after a login if necessary, and passes the decoded response to `done`.
  template <typename Result>
  void Ask(size_t member, SourceRequest<Result> request, MonotonicTime deadline,
           std::type_identity_t<api::Done<Result>> done, std::optional<OfClient> client = std::nullopt) {
    auto decoded = [decode = request.decode, done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
      bytes.ok() ? done(decode(*bytes)) : done(bytes.status());
    };
    SendAsUser(std::make_shared<Question>(Question{member, request.path,
                                                   std::make_shared<const std::string>(std::move(request.message)),
                                                   deadline, std::move(decoded), client}));
  }
  // Opens a stream for the gRPC method `path`. The owner must call OnDone on the result before destroying it.
  std::unique_ptr<api::StreamHandler> Open(size_t member, const char* path, Receiver receiver);

 private:
  struct Question {
    size_t member = 0;
    const char* path = nullptr;
    api::SharedBytes message;
    MonotonicTime deadline;
    api::Done<std::string> done;
    std::optional<OfClient> client = std::nullopt;
    bool is_repeated = false;
  };
  struct Health {
    absl::Status last = absl::UnavailableError("not asked yet");
    int failures = 0;      // in a row
    bool is_ours = false;  // the member has shown the expected cluster ID
    MonotonicTime probe_at;
    std::optional<MonotonicTime> asked_at = {};  // until the probe ends, or a new channel is tried
  };

  std::shared_ptr<Channel> channel(size_t member);
  void SendAsUser(const std::shared_ptr<Question>& question);
  void Send(const Question& question, const std::string& token, api::Done<std::string> done);
  void LogIn(size_t member);
  void OnProbed(size_t member, MonotonicTime asked_at, const absl::Status& status);
  void TryNewChannel(size_t member);

  const storage::MoveSource source_;
  const Loop& clock_;
  const MoveOptions options_;
  const size_t preferred_;
  Mutex mutex_;
  std::vector<std::shared_ptr<Channel>> channels_ ABSL_GUARDED_BY(mutex_);
  std::vector<Health> health_ ABSL_GUARDED_BY(mutex_);
  size_t chosen_ ABSL_GUARDED_BY(mutex_) = 0;
  // The login token for each member, because a member that restarts forgets its tokens. nullopt: a login is needed.
  std::vector<std::optional<std::string>> tokens_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::vector<std::shared_ptr<Question>>> awaiting_login_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
