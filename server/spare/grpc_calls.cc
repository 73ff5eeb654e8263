#include "server/spare/grpc_calls.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <deque>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/service/service_context.h"
#include "server/runtime/clock.h"
#include "server/spare/spare_wire.h"

namespace regent::server {
namespace {

constexpr size_t kUnsentBytesMax = 256 << 10;  // in each direction of a stream; then the sender waits
constexpr size_t kQueuedBytesMax = 16 << 20;   // of a client whose messages were on their way, or compressed
constexpr size_t kPieceBytes = 1 << 20;

grpc::ByteBuffer ToBuffer(std::string_view bytes) {
  const grpc::Slice slice(bytes.data(), bytes.size());
  return {&slice, 1};
}

// Frees the buffer piece by piece, so that a large response is not held twice.
api::WireMessage TakeMessage(grpc::ByteBuffer& buffer) {
  size_t left = buffer.Length();
  std::vector<grpc::Slice> slices;
  if (!buffer.Dump(&slices).ok()) slices.clear();
  buffer.Clear();
  api::WireMessage message;
  std::string piece;
  for (grpc::Slice& slice : slices) {
    if (piece.size() >= kPieceBytes) message.push_back(std::make_shared<const std::string>(std::exchange(piece, {})));
    if (piece.empty()) piece.reserve(std::min(left, kPieceBytes + slice.size() + (16 << 10)));
    piece.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
    left -= slice.size();
    slice = grpc::Slice();
  }
  message.push_back(std::make_shared<const std::string>(std::move(piece)));
  return message;
}

// What both kinds share. The client's call is never used under the lock, except for its counters.
class CallToMember : public Forwarded, public std::enable_shared_from_this<CallToMember> {
 public:
  CallToMember(GrpcClient& client, std::string path, std::shared_ptr<api::Call> call)
      : client_(client), path_(std::move(path)), call_(std::move(call)) {}

  void Start(std::shared_ptr<GrpcChannel> channel) final {
    {
      const MutexLock lock(mutex_);
      if (is_aborted_) return;
      channel_ = std::move(channel);
      if (client_.Begin(shared_from_this(), *channel_)) {
        if (call_->deadline() != MonotonicTime::max()) {
          const auto left = std::chrono::nanoseconds(call_->deadline() - SteadyNow());
          context_.set_deadline(
              gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(left.count(), GPR_TIMESPAN)));
        }
        AddCaller();
        grpc::GenericStub stub(channel_->get());
        return Open(stub);
      }
    }
    Abort(api::ErrStopped());
  }

  void Abort(const absl::Status& why) final {
    {
      const MutexLock lock(mutex_);
      if (std::exchange(is_aborted_, true)) return;
      context_.TryCancel();
      OnAborted();
    }
    call_->Finish(why);
  }

 protected:
  virtual void Open(grpc::GenericStub& stub) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;
  virtual void OnAborted() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {}

  void AddCaller() {
    if (!channel_->leads_to_etcd()) return context_.AddMetadata(kCallerKey, EncodeCaller(*call_));
    for (const char* key : {"token", "hasleader"}) {
      if (const std::optional<std::string_view> value = call_->Metadata(key))
        context_.AddMetadata(key, std::string(*value));
    }
  }

  // The call lives until the operation is complete.
  template <typename Self>
  void* TagFor(void (Self::*complete)(bool ok)) {
    return GrpcClient::Tag(
        [self = shared_from_this(), complete](bool ok) { (static_cast<Self&>(*self).*complete)(ok); });
  }

  // The member's status has arrived. `response`: of a unary call.
  void End(grpc::ByteBuffer* response) {
    client_.End(*this);
    {
      const MutexLock lock(mutex_);
      if (std::exchange(is_aborted_, true)) return;
    }
    if (status_.ok() && response != nullptr) {
      channel_->OnMessage();
      call_->Send(TakeMessage(*response));
    }
    const absl::Status received(static_cast<absl::StatusCode>(status_.error_code()), status_.error_message());
    call_->Finish(channel_->leads_to_etcd() ? received : StatusForClient(received));
  }

  GrpcClient& client_;
  const std::string path_;
  const std::shared_ptr<api::Call> call_;
  std::shared_ptr<GrpcChannel> channel_;  // constant after Start
  grpc::ClientContext context_;
  grpc::Status status_;
  Mutex mutex_;
  bool is_aborted_ ABSL_GUARDED_BY(mutex_) = false;  // or ended: the client has its status
};

class UnaryToMember final : public CallToMember {
 public:
  UnaryToMember(GrpcClient& client, std::string path, std::shared_ptr<api::Call> call, std::string_view request)
      : CallToMember(client, std::move(path), std::move(call)), request_(ToBuffer(request)) {}

  bool is_stream() const override { return false; }

 private:
  void Open(grpc::GenericStub& stub) override {
    reader_ = stub.PrepareUnaryCall(&context_, path_, request_, client_.queue());
    reader_->StartCall();
    reader_->Finish(&response_, &status_, TagFor(&UnaryToMember::OnStatus));
  }
  void OnStatus(bool) { End(&response_); }

  const grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader_;
};

class StreamToMember final : public CallToMember {
 public:
  StreamToMember(GrpcClient& client, std::string path, std::shared_ptr<api::Call> call, const ResponseMemory& memory)
      : CallToMember(client, std::move(path), std::move(call)), memory_(memory) {}

  bool is_stream() const override { return true; }

  void OnMessage(std::string_view message) {
    size_t queued_bytes = 0;
    {
      const MutexLock lock(mutex_);
      if (is_aborted_ || is_closed_) return;
      requests_.push_back(ToBuffer(message));
      queued_bytes = queued_bytes_ += SizeOf(requests_.back());
      if (queued_bytes > kUnsentBytesMax && !std::exchange(pauses_input_, true)) call_->PauseInput(true);
      WriteNext();
    }
    if (queued_bytes > kQueuedBytesMax) Abort(api::ErrTooManyRequests());
  }
  void OnHalfClose() {
    const MutexLock lock(mutex_);
    is_half_closed_ = true;
    WriteNext();
  }
  void OnSent() {
    const MutexLock lock(mutex_);
    if (waits_for_client_) ReadNext();
  }
  void OnDone() { Abort(api::ErrCallCanceled()); }

 private:
  static size_t SizeOf(const grpc::ByteBuffer& request) { return request.Length() + 256; }  // with its bookkeeping

  void Open(grpc::GenericStub& stub) override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    stream_ = stub.PrepareCall(&context_, path_, client_.queue());
    stream_->StartCall(TagFor(&StreamToMember::OnStarted));
  }
  // Only a failing read leads to the status.
  void OnAborted() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (waits_for_client_) ReadNext();
  }

  void OnStarted(bool ok) {
    const MutexLock lock(mutex_);
    if (!ok) return AskForStatus();
    may_write_ = true;
    WriteNext();
    ReadNext();
  }

  void WriteNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!may_write_ || is_closed_ || (requests_.empty() && !is_half_closed_)) return;
    may_write_ = false;
    if (requests_.empty()) return stream_->WritesDone(TagFor(&StreamToMember::OnWritesDone));
    stream_->Write(requests_.front(), TagFor(&StreamToMember::OnWritten));
  }
  void OnWritten(bool ok) {
    {
      const MutexLock lock(mutex_);
      queued_bytes_ -= SizeOf(requests_.front());
      requests_.pop_front();
      may_write_ = ok;
      WriteNext();
      if (!pauses_input_ || !requests_.empty()) return;
      pauses_input_ = false;
    }
    call_->PauseInput(false);
  }
  void OnWritesDone(bool) {}

  void ReadNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto bulk = path_.ends_with("/Watch") || path_.ends_with("/LeaseKeepAlive") ? api::Call::Bulk::kEvents
                                                                                      : api::Call::Bulk::kRange;
    waits_for_client_ = !is_aborted_ && (call_->unsent_bytes() > kUnsentBytesMax || call_->MustWait(bulk));
    if (!waits_for_client_) stream_->Read(&response_, TagFor(&StreamToMember::OnRead));
  }
  // Every idle stream has a read in progress, which cannot be taken back. So one large event arrives once for each watcher.
  void OnRead(bool ok) {
    if (ok) channel_->OnMessage();
    if (ok && memory_.is_overrun() && response_.Length() > api::kSmallResponseBytes) {
      response_.Clear();
      Abort(api::ErrTimeoutDueToConnectionLost());
    } else if (ok) {
      call_->Send(TakeMessage(response_));
    }
    const MutexLock lock(mutex_);
    ok ? ReadNext() : AskForStatus();
  }

  void AskForStatus() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    is_closed_ = true;
    stream_->Finish(&status_, TagFor(&StreamToMember::OnStatus));
  }
  void OnStatus(bool) { End(nullptr); }

  const ResponseMemory& memory_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  grpc::ByteBuffer response_;
  std::deque<grpc::ByteBuffer> requests_ ABSL_GUARDED_BY(mutex_);  // the first one may be on its way
  size_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool may_write_ ABSL_GUARDED_BY(mutex_) = false;
  bool pauses_input_ ABSL_GUARDED_BY(mutex_) = false;
  bool waits_for_client_ ABSL_GUARDED_BY(mutex_) = false;  // no read is in progress
  bool is_half_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;  // no operation may start any more
};

}  // namespace

std::shared_ptr<Forwarded> ForwardUnary(GrpcClient& client, std::string path, const std::shared_ptr<api::Call>& call,
                                        std::string_view request) {
  const auto forwarded = std::make_shared<UnaryToMember>(client, std::move(path), call, request);
  call->WhenCancelled([weak = std::weak_ptr(forwarded)] {
    if (const std::shared_ptr<Forwarded> running = weak.lock()) running->Abort(api::ErrCallCanceled());
  });
  return forwarded;
}

ForwardedStream ForwardStream(GrpcClient& client, std::string path, std::shared_ptr<api::Call> call,
                              const ResponseMemory& memory) {
  const auto forwarded = std::make_shared<StreamToMember>(client, std::move(path), std::move(call), memory);
  return {forwarded, std::make_unique<api::SharedHandler<StreamToMember>>(forwarded)};
}

}  // namespace regent::server
