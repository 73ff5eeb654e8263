#include "server/spare/detour.h"

#include <chrono>
#include <string_view>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/validate.h"
#include "api/service/decode.h"
#include "glog/logging.h"

namespace regent::server {
namespace {

constexpr Duration kReviewInterval = std::chrono::milliseconds(50);
constexpr std::string_view kRangePath = "/etcdserverpb.KV/Range";
constexpr std::string_view kRangeStreamPath = "/etcdserverpb.KV/RangeStream";
constexpr std::string_view kTxnPath = "/etcdserverpb.KV/Txn";

// The other methods concern this member, or their calls can outlast any detour.
bool IsForData(std::string_view path) {
  return path.starts_with("/etcdserverpb.KV/") || path.starts_with("/etcdserverpb.Watch/") ||
         path.starts_with("/etcdserverpb.Lease/") || path == "/etcdserverpb.Auth/Authenticate";
}

// In protobuf, the last value of a field counts.
std::string Linearizable(std::string_view range) {
  constexpr std::string_view kNotSerializable("\x38\x00", 2);
  api::RangeRequest request;
  std::string changed(range);
  if (api::Decode(range, request).ok() && request.serializable) changed += kNotSerializable;
  return changed;
}

bool IsList(std::string_view range) {
  api::RangeRequest request;
  return api::Decode(range, request).ok() && !api::IsSingleKey(request.range_end) && !request.count_only;
}

// No suffix makes such a transaction linearizable.
bool IsSerializableTxn(std::string_view txn) {
  api::TxnRequest request;
  return api::Decode(txn, SIZE_MAX, request).ok() && api::IsSerializable(request);
}

class LinearizableRanges final : public api::StreamHandler {
 public:
  explicit LinearizableRanges(std::unique_ptr<api::StreamHandler> next) : next_(std::move(next)) {}

  void OnMessage(std::string_view message) override { next_->OnMessage(Linearizable(message)); }
  void OnHalfClose() override { next_->OnHalfClose(); }
  void OnSent() override { next_->OnSent(); }
  void OnDone() override { next_->OnDone(); }

 private:
  const std::unique_ptr<api::StreamHandler> next_;
};

}  // namespace

Detour::Trip::Trip(Forwarder::Options options)
    : drain(options.request_timeout),
      lists(options.response_memory->response_bytes_max()),
      forwarder(std::move(options)) {
  for (const api::Method& method : forwarder.Methods()) methods.emplace(method.path, method);
  forwarder.links().Start();
}

std::vector<api::Method> Detour::Wrap(std::vector<api::Method> own) {
  for (api::Method& method : own)
    method = method.kind == api::Method::Kind::kUnary ? WrapUnary(std::move(method)) : WrapStream(std::move(method));
  return own;
}

api::Method Detour::WrapUnary(api::Method own) {
  own.unary = [this, path = own.path, from = IsForData(own.path) ? Scope::kData : Scope::kAll,
               run = std::move(own.unary)](std::shared_ptr<api::Call> call, std::string_view request) {
    const Scope scope = scope_.load();
    const bool forwards = scope >= from && (scope == Scope::kAll || path != kTxnPath || !IsSerializableTxn(request));
    const std::shared_ptr<Trip> trip = forwards ? CurrentTrip() : nullptr;
    if (trip == nullptr) return run(std::move(call), request);
    const auto& forward = trip->methods.at(path).unary;
    if (scope != Scope::kData || path != kRangePath) return forward(std::move(call), request);
    const std::string range = Linearizable(request);
    if (IsList(range))
      call = trip->lists.Bound(std::move(call), [run, range](auto client) { run(std::move(client), range); });
    forward(std::move(call), range);
  };
  return own;
}

api::Method Detour::WrapStream(api::Method own) {
  own.stream = [this, path = own.path, from = IsForData(own.path) ? Scope::kData : Scope::kAll,
                open = std::move(own.stream)](std::shared_ptr<api::Call> call) -> std::unique_ptr<api::StreamHandler> {
    std::shared_ptr<Trip> trip;
    bool keeps_order = false;
    {
      const MutexLock lock(mutex_);
      const Scope scope = scope_.load();
      keeps_order = scope == Scope::kData && path == kRangeStreamPath;
      if (scope >= from) {
        trip = trip_;
      } else if (from == Scope::kData && path != kRangeStreamPath) {
        if (own_streams_.size() == own_streams_.capacity()) {
          std::erase_if(own_streams_, [](const auto& stream) { return stream.expired(); });
          own_streams_.reserve(2 * own_streams_.size());
        }
        own_streams_.push_back(call);
      }
    }
    if (trip == nullptr) return open(std::move(call));
    std::unique_ptr<api::StreamHandler> handler = trip->methods.at(path).stream(std::move(call));
    if (!keeps_order) return handler;
    return std::make_unique<LinearizableRanges>(std::move(handler));
  };
  return own;
}

void Detour::BeginWithoutData(Forwarder::Options options) {
  lacks_data_ = true;
  Begin(std::move(options));
  SetScope(Scope::kAll);
}

void Detour::OnReady() {
  loop_.Post([this] {
    if (!std::exchange(lacks_data_, false)) return;
    needed_at_ = loop_.Now();
    Review();
  });
}

void Detour::OnSlowDisk(bool is_slow) {
  loop_.Post([this, is_slow] {
    is_slow_ = is_slow;
    if (!is_slow || CurrentTrip() != nullptr) return;
    Begin(parts_.forwarding());
    Review();
  });
}

void Detour::Stop() {
  loop_.Stop();
  if (const std::shared_ptr<Trip> trip = CurrentTrip()) trip->forwarder.Stop();
}

std::shared_ptr<Detour::Trip> Detour::CurrentTrip() {
  const MutexLock lock(mutex_);
  return trip_;
}

// ---- on the loop ---------------------------------------------------------------------------------------------------

void Detour::Begin(Forwarder::Options options) {
  const auto trip = std::make_shared<Trip>(std::move(options));
  ++trips_;
  const MutexLock lock(mutex_);
  trip_ = trip;
}

// Runs regularly from OnReady or a slow disk until the end of the trip.
void Detour::Review() {
  const std::shared_ptr<Trip> trip = CurrentTrip();
  SetScope(is_slow_ && !trip->forwarder.links().channels().serving.empty() ? Scope::kData : Scope::kNothing);
  if (is_slow_) needed_at_ = loop_.Now();
  if (is_slow_ || loop_.Now() - needed_at_ < trip->drain) {
    loop_.PostAfter(kReviewInterval, [this] { Review(); });
    return;
  }
  {
    const MutexLock lock(mutex_);
    trip_ = nullptr;
  }
  trip->forwarder.Stop();
  CatchUp();
}

void Detour::SetScope(Scope scope) {
  if (scope == scope_.load()) return;
  if (scope != Scope::kNothing) parts_.set_clients_ahead(true);
  std::vector<std::weak_ptr<api::Call>> streams;
  {
    const MutexLock lock(mutex_);
    scope_.store(scope);
    if (scope != Scope::kNothing) streams.swap(own_streams_);
  }
  LOG(INFO) << (scope == Scope::kNothing ? "this member answers its clients itself again"
                                         : "this member forwards its clients' calls to another one");
  parts_.on_forwarding(scope != Scope::kNothing);
  for (const std::weak_ptr<api::Call>& stream : streams) {
    if (const std::shared_ptr<api::Call> call = stream.lock()) call->Finish(api::ErrStopped());
  }
}

void Detour::CatchUp() {
  parts_.catch_up([this, trip = trips_](const absl::Status& status) {
    loop_.PostAfter(status.ok() ? Duration::zero() : kReviewInterval, [this, trip, is_done = status.ok()] {
      if (trip == trips_) is_done ? parts_.set_clients_ahead(false) : CatchUp();
    });
  });
}

}  // namespace regent::server
