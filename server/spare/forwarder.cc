#include "server/spare/forwarder.h"

#include <utility>

#include "api/contract/errors.h"
#include "api/contract/permissions.h"
#include "server/runtime/clock.h"
#include "server/spare/grpc_calls.h"
#include "server/spare/repeated_read.h"
#include "server/spare/spare_wire.h"

namespace regent::server {
namespace {

constexpr size_t kWaitingCallsMax = 10'000;

bool IsStream(std::string_view path) {
  return path.starts_with("/v3") || path.ends_with("/Watch") || path.ends_with("/RangeStream") ||
         path.ends_with("/LeaseKeepAlive") || path.ends_with("/Snapshot");
}

bool NeedsLeader(const api::Call& call) { return call.Metadata("hasleader") == "true"; }

std::shared_ptr<GrpcChannel> AsGrpc(MemberLinks::Channel channel) {
  return std::static_pointer_cast<GrpcChannel>(std::move(channel));
}

// A call without a client.
class OwnCall final : public api::Call {
 public:
  OwnCall(MonotonicTime deadline, Forwarder::Done done) : deadline_(deadline), done_(std::move(done)) {}

  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return deadline_; }
  size_t unsent_bytes() const override { return 0; }
  void Send(api::WireMessage message) override {
    for (const api::SharedBytes& piece : message) response_ += *piece;
  }
  void Finish(absl::Status status) override { status.ok() ? done_(std::move(response_)) : done_(std::move(status)); }

 private:
  const MonotonicTime deadline_;
  Forwarder::Done done_;
  std::string response_;
};

}  // namespace

Forwarder::Forwarder(Options options)
    : request_timeout_(options.request_timeout),
      response_memory_(std::move(options.response_memory)),
      client_(std::move(options.certificate), std::move(options.private_key)),
      links_(std::move(options.links), MakeCarrier(), loop_) {}

MemberLinks::Carrier Forwarder::MakeCarrier() {
  const auto report = [this](const MemberLinks::Channel& channel, const SpareReport& own, MonotonicTime deadline,
                             SpareDone done) {
    Done decode = [done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
      std::optional<SpareAnswer> answer = bytes.ok() ? DecodeSpareAnswer(*bytes) : std::nullopt;
      if (answer.has_value()) return done(*std::move(answer));
      done(bytes.ok() ? api::ErrMalformedRequest() : bytes.status());
    };
    ForwardUnary(client_, kReportPath, std::make_shared<OwnCall>(deadline, std::move(decode)), EncodeSpareReport(own))
        ->Start(AsGrpc(channel));
  };
  return {.open = std::bind_front(&GrpcClient::Open, &client_),
          .report = report,
          .on_changed = [this](bool may_have_failed) {
            if (may_have_failed) EndStrandedCalls();
            StartWaiting();
          }};
}

std::vector<api::Method> Forwarder::Methods() {
  std::vector<api::Method> methods;
  for (const api::MethodRule& rule : api::AllMethodRules()) {
    api::Method& method = methods.emplace_back(api::Method{.path = std::string(rule.path)});
    if (IsStream(method.path)) {
      method.kind = api::Method::Kind::kStream;
      method.stream = [this, path = method.path](const std::shared_ptr<api::Call>& call) {
        ForwardedStream stream = ForwardStream(client_, path, call, *response_memory_);
        Send(std::move(stream.call), NeedsLeader(*call));
        return std::move(stream.handler);
      };
      continue;
    }
    method.watches_cancellation = true;
    method.unary = [this, path = method.path](std::shared_ptr<api::Call> call, std::string_view request) {
      if (IsRepeatable(path)) {
        const auto again = [this, path, request = std::string(request)](const std::shared_ptr<api::Call>& read) {
          return SendLater(ForwardUnary(client_, path, read, request));
        };
        call = RepeatRead(std::move(call), SteadyNow() + request_timeout_, again);
      }
      Send(ForwardUnary(client_, path, call, request), NeedsLeader(*call));
    };
  }
  return methods;
}

void Forwarder::Ask(const char* path, std::string_view request, MonotonicTime deadline, Done done) {
  Send(ForwardUnary(client_, path, std::make_shared<OwnCall>(deadline, std::move(done)), request),
       /*needs_leader=*/false);
}

void Forwarder::Send(std::shared_ptr<Forwarded> call, bool needs_leader) {
  MemberLinks::Channel channel;
  absl::Status refusal;
  {
    const MutexLock lock(mutex_);  // StartWaiting must not come between the choice and the queue
    if (stopped_) {
      refusal = api::ErrStopped();
    } else if (channel = links_.ChannelForCall(); channel == nullptr) {
      if (needs_leader && links_.age() > MemberLinks::kFailedAfter * links_.options().election_timeout) {
        refusal = api::ErrNoLeader();
      } else if (waiting_.size() >= kWaitingCallsMax) {
        refusal = api::ErrTooManyRequests();
      } else {
        return waiting_.push_back({std::move(call), SteadyNow() + request_timeout_});
      }
    }
  }
  refusal.ok() ? call->Start(AsGrpc(std::move(channel))) : call->Abort(refusal);
}

bool Forwarder::SendLater(std::shared_ptr<Forwarded> call) {
  {
    const MutexLock lock(mutex_);
    if (stopped_ || waiting_.size() >= kWaitingCallsMax) return false;
    waiting_.push_back({std::move(call), SteadyNow() + request_timeout_});
  }
  loop_.PostAfter(links_.options().election_timeout / 10, [this] { StartWaiting(); });
  return true;
}

void Forwarder::EndStreams() {
  client_.Abort([](const GrpcChannel&, const Forwarded& call) { return call.is_stream(); }, api::ErrStopped());
}

void Forwarder::Stop() {
  loop_.Stop();
  std::deque<Waiting> waiting;
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    waiting.swap(waiting_);
  }
  for (const Waiting& one : waiting) one.call->Abort(api::ErrStopped());
  client_.Stop();
  links_.Close();
}

// ---- on the forwarder's thread -------------------------------------------------------------------------------------

void Forwarder::EndStrandedCalls() {
  const MemberLinks::Channels all = links_.channels();
  client_.Abort(
      [&](const GrpcChannel& channel, const Forwarded& call) {
        return !all.open.contains(&channel) ||
               (call.is_stream() && !all.serving.empty() && !all.serving.contains(&channel));
      },
      api::ErrTimeoutDueToConnectionLost());
}

void Forwarder::StartWaiting() {
  std::shared_ptr<GrpcChannel> channel;
  std::vector<std::shared_ptr<Forwarded>> due;
  {
    const MutexLock lock(mutex_);
    if (!waiting_.empty()) channel = AsGrpc(links_.ChannelForCall());
    for (; !waiting_.empty() && (channel != nullptr || waiting_.front().until <= SteadyNow()); waiting_.pop_front()) {
      due.push_back(std::move(waiting_.front().call));
    }
  }
  for (const std::shared_ptr<Forwarded>& call : due)
    channel != nullptr ? call->Start(channel) : call->Abort(api::ErrTimeout());
}

}  // namespace regent::server
