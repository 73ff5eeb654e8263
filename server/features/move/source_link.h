// One member's connections to the members of the source: which of them works, and the login there.
//
// A member of the source gets calls only after it has shown the expected cluster ID. The only call that is repeated is one that
// the source has refused for its token.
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
  struct Receiver {
    std::function<void(std::string)> on_message;
    absl::AnyInvocable<void(absl::Status)> on_end;
    std::function<bool()> is_full = [] { return false; };  // then no message arrives until StreamHandler::OnSent
  };

  // A `cluster_id` of 0 accepts any cluster. `clock` must outlive the calls.
  // `preferred`: any number; it spreads the nodes over the members, except for the last one, which is asked for hashes.
  SourceLink(storage::MoveSource source, const MoveOptions& options, const Loop& clock, uint64_t preferred = 0);

  const storage::MoveSource& source() const { return source_; }
  size_t size() const { return source_.urls.size(); }

  // Call it several times a second. It also ends the calls of a member that hangs, if another one works.
  void Probe();
  // The member for new calls, which is the preferred one while that works. Unavailable, with the cause: there is none.
  absl::StatusOr<size_t> Choose();
  absl::Status FailureOf(size_t member);  // of its last probe, if that has failed
  std::vector<std::string> Failures();    // "URL: cause" for each of those
  bool HasSoundMember();                  // whose last probe has succeeded
  bool IsListening(size_t member) { return channel(member)->IsListening(); }
  void EndStreams();

  // A client's call counts in the node's memory (server/transport/forward/upstream.h).
  struct OfClient {
    const api::Call* call = nullptr;  // lives until `done` has run; may be null
    uint64_t shape = 0;
    bool writes = false;
  };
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
  // The owner calls OnDone before it destroys the result.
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
    int failures = 0;  // in a row
    bool is_ours = false;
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
  // Each member has its own, because one that restarts forgets the tokens. nullopt: a login is needed.
  std::vector<std::optional<std::string>> tokens_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::vector<std::shared_ptr<Question>>> awaiting_login_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
