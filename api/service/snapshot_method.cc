#include "api/service/snapshot_method.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/wire.h"

namespace regent::api {
namespace {

constexpr size_t kMessageBytes = 32 << 10;
constexpr size_t kReadBytes = 128 << 10;  // at a time, also the bound for what waits to be sent

std::string EncodeSnapshotResponse(uint64_t remaining_bytes, std::string_view blob, const char* version) {
  std::string message;
  message.reserve(blob.size() + 32);
  AppendUint64(message, 2, remaining_bytes);
  AppendBytes(message, 3, blob);
  AppendBytes(message, 4, version);
  return message;
}

// Reads the next piece when the client has taken most of the previous one. Any thread may call Advance when there may be
// something to do. Only one thread at a time works; it repeats for the calls that other threads made meanwhile.
class SnapshotSender : public std::enable_shared_from_this<SnapshotSender> {
 public:
  SnapshotSender(std::shared_ptr<Call> call, std::unique_ptr<SnapshotStream> stream, const char* version)
      : call_(std::move(call)), version_(version), stream_(std::move(stream)) {}

  void Advance() {
    if (turns_.fetch_add(1) != 0) return;
    int seen = 0;
    do {
      seen = turns_.load();
      ReadIfWanted();
    } while (turns_.fetch_sub(seen) != seen);
  }

  void Abandon() {
    ended_.store(true);
    Advance();
  }

 private:
  void ReadIfWanted() {
    if (ended_.load()) stream_ = nullptr;
    if (stream_ == nullptr || reading_.load() || call_->unsent_bytes() >= kReadBytes) return;
    reading_.store(true);
    stream_->Next(kReadBytes, [self = shared_from_this()](absl::StatusOr<SnapshotPiece> piece) {
      self->Send(piece);
      self->reading_.store(false);
      self->Advance();
    });
  }

  void Send(const absl::StatusOr<SnapshotPiece>& piece) {
    if (!piece.ok() || piece->is_hash) ended_.store(true);
    if (!piece.ok()) return call_->Finish(piece.status());
    for (std::string_view left = piece->bytes; !left.empty();) {
      const std::string_view blob = left.substr(0, kMessageBytes);
      left.remove_prefix(blob.size());
      call_->Send({std::make_shared<const std::string>(
          EncodeSnapshotResponse(piece->remaining_bytes + (piece->is_hash ? 0 : left.size()), blob, version_))});
    }
    if (piece->is_hash) call_->Finish(absl::OkStatus());
  }

  const std::shared_ptr<Call> call_;
  const char* const version_;
  std::atomic<int> turns_{0};  // calls of Advance not yet served; above 0: a thread is working
  std::atomic<bool> ended_{false};
  std::atomic<bool> reading_{false};
  std::unique_ptr<SnapshotStream> stream_;  // used only by the working thread
};

class SnapshotHandler : public StreamHandler {
 public:
  SnapshotHandler(ServiceContext& context, std::shared_ptr<Call> call) : context_(context), call_(std::move(call)) {
    if (ServiceContext::RequiresLeader(*call_)) leader_bound_.emplace(context.leader_bound_streams(), call_);
  }

  void OnMessage(std::string_view message) override {
    if (sender_ != nullptr) return;
    if (EmptyRequest request; !Decode(message, request).ok()) return call_->Finish(ErrMalformedStreamMessage());
    sender_ = std::make_shared<SnapshotSender>(call_, context_.backend().OpenSnapshot(),
                                               context_.backend().IsDowngraded() ? kDowngradeVersion : kStorageVersion);
    sender_->Advance();
  }
  void OnHalfClose() override {
    if (sender_ == nullptr) call_->Finish(ErrMissingRequest());
  }
  void OnSent() override {
    if (sender_ != nullptr) sender_->Advance();
  }
  void OnDone() override {
    leader_bound_.reset();
    if (sender_ != nullptr) sender_->Abandon();
  }

 private:
  ServiceContext& context_;
  const std::shared_ptr<Call> call_;
  std::shared_ptr<SnapshotSender> sender_;
  std::optional<LeaderBoundStreams::Registration> leader_bound_;
};

}  // namespace

Method SnapshotMethod(ServiceContext& context) {
  const auto open = [&context](const std::shared_ptr<Call>& call) -> std::unique_ptr<StreamHandler> {
    if (absl::Status status = context.Admit(*call); !status.ok()) {
      call->Finish(status);
      return IgnoringHandler();
    }
    return std::make_unique<SnapshotHandler>(context, call);
  };
  return {
      .path = "/etcdserverpb.Maintenance/Snapshot", .kind = Method::Kind::kStream, .unary = nullptr, .stream = open};
}

}  // namespace regent::api
