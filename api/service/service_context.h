// State shared by all services: the backend, the options, and the checks that every call must pass before its handler
// runs.
//
// The checks of a unary call run in etcd's order: the message must be decodable, client-api-version must be UTF-8, and
// with the metadata `hasleader: true` the cluster must have a leader. The last two also run when a stream opens. A
// stream with `hasleader: true` is closed if the cluster loses its leader for a longer time (LeaderLost).
//
// Threads: everything here may be used from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/contract/limits.h"
#include "api/service/backend.h"
#include "api/service/call.h"
#include "api/service/contenders.h"
#include "api/service/credentials.h"
#include "api/service/decode.h"
#include "api/service/leader_bound_streams.h"

namespace regent::api {

struct ServiceOptions {
  size_t max_request_bytes = kMaxRequestBytesDefault;  // of a log entry
  size_t max_txn_ops = kMaxTxnOpsDefault;
  std::chrono::steady_clock::duration request_timeout = RequestTimeout(std::chrono::seconds(1));
  std::function<MonotonicTime()> now;  // required; services read no clock
  Credentials* credentials = nullptr;  // required; must outlive the services
  // Returns whether a URL is valid as a peer URL.
  std::function<bool(const std::string&)> is_peer_url = [](const std::string&) { return true; };
};

class ServiceContext {
 public:
  ServiceContext(Backend& backend, ServiceOptions options) : backend_(backend), options_(std::move(options)) {}

  Backend& backend() const { return backend_; }
  const ServiceOptions& options() const { return options_; }
  LeaderBoundStreams& leader_bound_streams() { return leader_bound_streams_; }
  Contenders& contenders() { return contenders_; }

  // Waits in the background until the member has applied all that the cluster has acknowledged by now.
  void CatchUp();
  // Backend::AwaitState. A linearizable wait that succeeds also counts as catching up.
  void AwaitState(Freshness freshness, const Call& call, StatusDone done);
  bool has_caught_up() const { return has_caught_up_.load(); }

  absl::Status Admit(const Call& call) const;

  // Who calls: by the token, or else by the certificate. Nobody while authentication is disabled.
  // Errors: ErrInvalidAuthToken.
  absl::StatusOr<Identity> Identify(const Call& call, const AuthState& state) const;
  // Identifies the caller, and lets one of the functions in permissions.h decide on the state that is applied here.
  absl::Status Permits(const Call& call,
                       absl::FunctionRef<absl::Status(const AuthState&, const Identity&)> decide) const;
  static std::optional<std::string_view> TokenOf(const Call& call);

  // True if the client wants an error when the cluster has no leader.
  static bool RequiresLeader(const Call& call);

  // When the server gives up on the call: the client's deadline or the server's, whichever is earlier.
  MonotonicTime Deadline(const Call& call) const;

  // Returns ErrRequestTooLarge if the log entry for a request of this size would exceed the limit.
  absl::Status CheckSize(size_t request_bytes) const;

  // The header for a response at `revision`; {0} means the current revision.
  Header HeaderAt(Revision revision) const;

 private:
  Backend& backend_;
  const ServiceOptions options_;
  LeaderBoundStreams leader_bound_streams_;
  Contenders contenders_;
  std::atomic<bool> has_caught_up_{false};
};

// Answer and Fail end a unary call.
void Answer(Call& call, WireMessage message);
void Answer(Call& call, std::string message);
void Fail(Call& call, const absl::Status& status);

template <typename Request>
using UnaryHandler = void (*)(ServiceContext& context, std::shared_ptr<Call> call, Request request);

// Creates a unary method: decodes the request, runs the checks of Admit, and lets `handler` end the call, now or later.
template <typename Request>
Method Unary(ServiceContext& context, std::string path, UnaryHandler<Request> handler) {
  const auto run = [&context, handler](std::shared_ptr<Call> call, std::string_view bytes) {
    Request request;
    if (absl::Status status = Decode(bytes, request); !status.ok()) return Fail(*call, status);
    if (absl::Status status = context.Admit(*call); !status.ok()) return Fail(*call, status);
    handler(context, std::move(call), std::move(request));
  };
  return {.path = std::move(path), .kind = Method::Kind::kUnary, .unary = run, .stream = nullptr};
}

// A handler for streams that are already finished, or that expect no messages from the client.
std::unique_ptr<StreamHandler> IgnoringHandler();

// The handler for a stream whose state outlives it, because the backend still has to call back.
template <typename Stream>
class SharedHandler final : public StreamHandler {
 public:
  explicit SharedHandler(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string_view message) override { stream_->OnMessage(message); }
  void OnHalfClose() override { stream_->OnHalfClose(); }
  void OnSent() override { stream_->OnSent(); }
  void OnDone() override { stream_->OnDone(); }

 private:
  const std::shared_ptr<Stream> stream_;
};

}  // namespace regent::api
