#include "api/service/guard.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/permissions.h"
#include "api/service/serial.h"

namespace regent::api {
namespace {

// Of the messages of a stream that waits.
constexpr size_t kGuardedBytesMax = 4 << 20;

constexpr std::string_view kMoveVersionPrefix = "regent-move-";

struct GuardedMethod {
  ServiceContext& context;
  Method inner;
  std::optional<MethodRule> rule;

  // What the call has to wait for, if anything.
  std::optional<Freshness> Obstacle(const Call& call) const {
    if (!rule.has_value() || rule->kind == MethodRule::Kind::kOpen) return std::nullopt;
    const std::optional<std::string_view> token = ServiceContext::TokenOf(call);
    if (token.has_value() && context.options().credentials->IndexOf(*token) > context.backend().applied_index()) {
      return Freshness::kLinearizable;
    }
    if (rule->users == MethodRule::Users::kCluster && !context.has_caught_up()) return Freshness::kLinearizable;
    if (rule->users == MethodRule::Users::kAny || context.backend().ShowsState()) return std::nullopt;
    return Freshness::kSerializable;
  }

  void Await(Freshness freshness, const Call& call, StatusDone done) const {
    if (absl::Status admitted = context.Admit(call); !admitted.ok()) return done(std::move(admitted));
    context.AwaitState(freshness, call, std::move(done));
  }

  absl::Status Check(const Call& call) const {
    if (const std::string_view version = call.Metadata("client-api-version").value_or("");
        version.starts_with(kMoveVersionPrefix) &&
        version == ApiVersionOfMove(context.backend().CurrentHeader().cluster_id)) {
      return absl::FailedPreconditionError(kCallOfOwnMove);
    }
    if (rule.has_value() && (rule->kind == MethodRule::Kind::kOpen || rule->kind == MethodRule::Kind::kByRequest)) {
      return absl::OkStatus();
    }
    return context.Permits(
        call, [this](const AuthState& state, const Identity& caller) { return AuthorizeMethod(state, caller, rule); });
  }

  void Run(std::shared_ptr<Call> call, std::string_view request) const {
    if (const absl::Status permitted = Check(*call); !permitted.ok()) return Fail(*call, permitted);
    inner.unary(std::move(call), request);
  }

  std::unique_ptr<StreamHandler> Open(std::shared_ptr<Call> call) const {
    const absl::Status permitted = Check(*call);
    if (permitted.ok()) return inner.stream(std::move(call));
    call->Finish(permitted);
    return IgnoringHandler();
  }
};

// Keeps the client's messages until the stream may open. All fields belong to the tasks of `serial_`.
class WaitingStream : public std::enable_shared_from_this<WaitingStream> {
 public:
  WaitingStream(std::shared_ptr<const GuardedMethod> method, std::shared_ptr<Call> call)
      : method_(std::move(method)), call_(std::move(call)) {}

  void Await(Freshness freshness) {
    method_->Await(freshness, *call_, [self = shared_from_this(), freshness](const absl::Status& status) {
      self->serial_.Run([&stream = *self, freshness, status] { stream.OnState(freshness, status); });
    });
  }

  void OnMessage(std::string_view bytes) {
    serial_.Run([this, message = std::string(bytes)]() mutable {
      if (handler_ != nullptr) return handler_->OnMessage(message);
      held_bytes_ += sizeof(std::string) + message.size();
      if (held_bytes_ <= kGuardedBytesMax) return messages_.push_back(std::move(message));
      is_done_ = true;
      call_->Finish(ErrTooManyRequests());
    });
  }
  void OnHalfClose() {
    serial_.Run([this] {
      is_half_closed_ = true;
      if (handler_ != nullptr) handler_->OnHalfClose();
    });
  }
  void OnSent() {
    serial_.Run([this] {
      if (handler_ != nullptr) handler_->OnSent();
    });
  }
  void OnDone() {
    serial_.Run([this] {
      is_done_ = true;
      if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnDone();
    });
  }

 private:
  void OnState(Freshness freshness, const absl::Status& status) {
    if (is_done_) return;
    // A watch outlasts a time without a leader.
    const bool is_patient =
        method_->inner.path == "/etcdserverpb.Watch/Watch" && call_->deadline() > method_->context.options().now();
    if (is_patient && (status == ErrTimeout() || status == ErrLeaderChanged())) return Await(freshness);
    if (!status.ok()) return call_->Finish(status);
    handler_ = method_->Open(call_);
    for (const std::string& message : std::exchange(messages_, {})) handler_->OnMessage(message);
    if (is_half_closed_) handler_->OnHalfClose();
  }

  const std::shared_ptr<const GuardedMethod> method_;
  const std::shared_ptr<Call> call_;
  Serial serial_;
  std::unique_ptr<StreamHandler> handler_;  // null: it waits, or is done
  std::vector<std::string> messages_;
  size_t held_bytes_ = 0;
  bool is_half_closed_ = false;
  bool is_done_ = false;
};

}  // namespace

std::string ApiVersionOfMove(uint64_t cluster_id) { return std::string(kMoveVersionPrefix) + Hexadecimal(cluster_id); }

Method Guard(ServiceContext& context, Method method) {
  Method guarded{.path = method.path, .kind = method.kind, .unary = nullptr, .stream = nullptr};
  const MethodFacts* const facts = FactsOf(method.path);
  guarded.watches_cancellation = facts != nullptr && facts->may_be_large;
  const auto shared = std::make_shared<const GuardedMethod>(
      GuardedMethod{.context = context, .inner = std::move(method), .rule = RuleOf(guarded.path)});
  if (guarded.kind == Method::Kind::kUnary) {
    guarded.unary = [shared](std::shared_ptr<Call> call, std::string_view request) {
      const std::optional<Freshness> obstacle = shared->Obstacle(*call);
      if (!obstacle.has_value()) return shared->Run(std::move(call), request);
      shared->Await(*obstacle, *call, [shared, call, kept = std::string(request)](const absl::Status& status) {
        if (!status.ok()) return Fail(*call, status);
        shared->Run(call, kept);
      });
    };
    return guarded;
  }
  guarded.stream = [shared](std::shared_ptr<Call> call) -> std::unique_ptr<StreamHandler> {
    const std::optional<Freshness> obstacle = shared->Obstacle(*call);
    if (!obstacle.has_value()) return shared->Open(std::move(call));
    const auto stream = std::make_shared<WaitingStream>(shared, std::move(call));
    stream->Await(*obstacle);
    return std::make_unique<SharedHandler<WaitingStream>>(stream);
  };
  return guarded;
}

}  // namespace regent::api
