#include "server/transport/forward/grpc_calls.h"

#include <grpc/support/log.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <pthread.h>

#include <deque>
#include <utility>
#include <vector>

#include "absl/base/config.h"
#include "absl/base/dynamic_annotations.h"
#include "absl/synchronization/mutex.h"
#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/methods.h"
#include "api/service/service_context.h"
#include "glog/logging.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/thread_priority.h"

#ifdef ABSL_HAVE_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>
#endif

namespace regent::server {
namespace {

using Completion = absl::AnyInvocable<void(bool ok)>;

// ThreadSanitizer does not see that gRPC's queue orders these two.
void* ToTag(Completion completion) {
  void* const tag = new Completion(std::move(completion));
#ifdef ABSL_HAVE_THREAD_SANITIZER
  __tsan_release(tag);
#endif
  return tag;
}
std::unique_ptr<Completion> FromTag(void* tag) {
#ifdef ABSL_HAVE_THREAD_SANITIZER
  __tsan_acquire(tag);
#endif
  return std::unique_ptr<Completion>(static_cast<Completion*>(tag));
}

// Nor does it see the order of gRPC's inline code in here. Each call would be dozens of false races, which are slow.
bool AwaitTag(grpc::CompletionQueue& queue, void** tag, bool* ok) {
  ABSL_ANNOTATE_IGNORE_READS_AND_WRITES_BEGIN();
  const bool has_tag = queue.Next(tag, ok);
  ABSL_ANNOTATE_IGNORE_READS_AND_WRITES_END();
  return has_tag;
}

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

}  // namespace

// What both kinds share. The receiver is never used under the lock, except for its counters.
class GrpcCalls::Running : public std::enable_shared_from_this<Running> {
 public:
  Running(GrpcCalls& calls, std::shared_ptr<GrpcConnection> on) : calls_(calls), on_(std::move(on)) {}
  virtual ~Running() = default;

  virtual bool is_stream() const = 0;
  const GrpcConnection* on() const { return on_.get(); }

  void Start(const CallHeader& header) {
    {
      const MutexLock lock(mutex_);
      if (calls_.Begin(shared_from_this())) {
        if (header.deadline != MonotonicTime::max()) {
          const auto left = std::chrono::nanoseconds(header.deadline - SteadyNow());
          context_.set_deadline(
              gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(left.count(), GPR_TIMESPAN)));
        }
        for (const auto& [key, value] : header.metadata) context_.AddMetadata(key, value);
        grpc::GenericStub stub(on_->channel);
        return Open(stub, std::string(header.path), calls_.queue_.get());
      }
    }
    Abort(api::ErrStopped());
  }

  // The receiver gets `why`, and the call on the server is cancelled.
  void Abort(const absl::Status& why) {
    {
      const MutexLock lock(mutex_);
      if (std::exchange(is_aborted_, true)) return;
      context_.TryCancel();
      OnAborted();
    }
    Fail(why);
  }

 protected:
  virtual void Open(grpc::GenericStub& stub, const std::string& path, grpc::CompletionQueue* queue)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;
  virtual void OnAborted() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {}
  virtual void Fail(const absl::Status& why) = 0;

  // The call lives until the operation is complete.
  template <typename Self>
  void* TagFor(void (Self::*complete)(bool ok)) {
    return ToTag([self = shared_from_this(), complete](bool ok) { (static_cast<Self&>(*self).*complete)(ok); });
  }

  void OnHeard() { on_->heard.store(SteadyNow(), std::memory_order_relaxed); }
  // The server's status has arrived. False: the receiver has another one already.
  bool End() {
    calls_.End(*this);
    const MutexLock lock(mutex_);
    return !std::exchange(is_aborted_, true);
  }
  absl::Status status() const { return {static_cast<absl::StatusCode>(status_.error_code()), status_.error_message()}; }

  GrpcCalls& calls_;
  const std::shared_ptr<GrpcConnection> on_;
  grpc::ClientContext context_;
  grpc::Status status_;
  Mutex mutex_;
  bool is_aborted_ ABSL_GUARDED_BY(mutex_) = false;  // or ended: the receiver has its status
};

namespace {

class GrpcUnary final : public GrpcCalls::Running {
 public:
  GrpcUnary(GrpcCalls& calls, std::shared_ptr<GrpcConnection> on, std::string_view request,
            api::Done<api::WireMessage> done)
      : Running(calls, std::move(on)), request_(ToBuffer(request)), done_(std::move(done)) {}

  bool is_stream() const override { return false; }

 private:
  void Open(grpc::GenericStub& stub, const std::string& path, grpc::CompletionQueue* queue) override {
    reader_ = stub.PrepareUnaryCall(&context_, path, request_, queue);
    reader_->StartCall();
    reader_->Finish(&response_, &status_, TagFor(&GrpcUnary::OnStatus));
  }
  void OnStatus(bool) {
    if (status_.ok()) OnHeard();
    if (!End()) return;
    status_.ok() ? done_(TakeMessage(response_)) : done_(status());
  }
  void Fail(const absl::Status& why) override { done_(why); }

  const grpc::ByteBuffer request_;
  api::Done<api::WireMessage> done_;
  grpc::ByteBuffer response_;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader_;
};

class GrpcStream final : public GrpcCalls::Running {
 public:
  GrpcStream(GrpcCalls& calls, std::shared_ptr<GrpcConnection> on, std::shared_ptr<api::Call> call,
             const ResponseMemory& memory, api::Call::Bulk bulk)
      : Running(calls, std::move(on)), call_(std::move(call)), memory_(memory), bulk_(bulk) {}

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

  void Open(grpc::GenericStub& stub, const std::string& path, grpc::CompletionQueue* queue) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    stream_ = stub.PrepareCall(&context_, path, queue);
    stream_->StartCall(TagFor(&GrpcStream::OnStarted));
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
    if (requests_.empty()) return stream_->WritesDone(TagFor(&GrpcStream::OnWritesDone));
    stream_->Write(requests_.front(), TagFor(&GrpcStream::OnWritten));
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
    waits_for_client_ = !is_aborted_ && (call_->unsent_bytes() > kUnsentBytesMax || call_->MustWait(bulk_));
    if (!waits_for_client_) stream_->Read(&response_, TagFor(&GrpcStream::OnRead));
  }
  // Every idle stream has a read in progress, which cannot be taken back. So one large event arrives once for each watcher.
  void OnRead(bool ok) {
    if (ok) OnHeard();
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
    stream_->Finish(&status_, TagFor(&GrpcStream::OnStatus));
  }
  void OnStatus(bool) {
    if (End()) Fail(status());
  }
  void Fail(const absl::Status& why) override { call_->Finish(why); }

  const std::shared_ptr<api::Call> call_;
  const ResponseMemory& memory_;
  const api::Call::Bulk bulk_;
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

GrpcCalls::GrpcCalls(const ResponseMemory& memory)
    : memory_(memory), queue_(std::make_unique<grpc::CompletionQueue>()) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // on in Debian's build, and costly
  gpr_set_log_function([](gpr_log_func_args* line) {
    if (std::string_view(line->message) == "Corruption detected.")
      return;  // any alert of TLS, which the next line names
    LOG_EVERY_N(WARNING, 100) << "gRPC: " << line->message;
  });
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "forward");
}

GrpcCalls::~GrpcCalls() { CHECK(!thread_.joinable()) << "destroyed before Stop"; }

Channel::Cancel GrpcCalls::Unary(std::shared_ptr<GrpcConnection> on, const CallHeader& header, std::string_view request,
                                 api::Done<api::WireMessage> done) {
  const auto call = std::make_shared<GrpcUnary>(*this, std::move(on), request, std::move(done));
  call->Start(header);
  return [weak = std::weak_ptr(call)] {
    if (const std::shared_ptr<GrpcUnary> running = weak.lock()) running->Abort(api::ErrCallCanceled());
  };
}

std::unique_ptr<api::StreamHandler> GrpcCalls::Stream(std::shared_ptr<GrpcConnection> on, const CallHeader& header,
                                                      std::shared_ptr<api::Call> receiver) {
  const api::MethodFacts* const facts = api::FactsOf(header.path);
  const bool has_events = facts != nullptr && facts->shape == api::MethodFacts::Shape::kBidirectional;
  const auto call = std::make_shared<GrpcStream>(*this, std::move(on), std::move(receiver), memory_,
                                                 has_events ? api::Call::Bulk::kEvents : api::Call::Bulk::kRange);
  call->Start(header);
  return std::make_unique<api::SharedHandler<GrpcStream>>(call);
}

void GrpcCalls::Abort(const GrpcConnection* on, Channel::Calls which, const absl::Status& why) {
  std::vector<std::shared_ptr<Running>> selected;
  {
    const MutexLock lock(mutex_);
    for (const auto& [key, call] : running_) {
      if ((on == nullptr || call->on() == on) && (which == Channel::Calls::kAll || call->is_stream()))
        selected.push_back(call);
    }
  }
  for (const std::shared_ptr<Running>& call : selected) call->Abort(why);
}

void GrpcCalls::Stop() {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(stopping_, true)) return;
    if (running_.empty()) queue_->Shutdown();
  }
  Abort(nullptr, Channel::Calls::kAll, api::ErrStopped());
  thread_.join();
}

bool GrpcCalls::Begin(std::shared_ptr<Running> call) {
  const MutexLock lock(mutex_);
  const Running* const key = call.get();
  if (!stopping_) running_.emplace(key, std::move(call));
  return !stopping_;
}

void GrpcCalls::End(const Running& call) {
  const MutexLock lock(mutex_);
  running_.erase(&call);
  if (stopping_ && running_.empty()) queue_->Shutdown();
}

void GrpcCalls::Run() {
  PreferShortTimeSlice();
  CacheAllocationsOfThisThread();
  void* tag = nullptr;
  bool ok = false;
  while (AwaitTag(*queue_, &tag, &ok)) {
    (*FromTag(tag))(ok);
    TrimAllocationCache();
  }
}

}  // namespace regent::server
