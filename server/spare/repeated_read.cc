#include "server/spare/repeated_read.h"

#include <optional>
#include <utility>

#include "api/contract/errors.h"
#include "server/runtime/clock.h"
#include "server/runtime/mutex.h"

namespace regent::server {
namespace {

class RepeatedRead final : public api::Call, public std::enable_shared_from_this<RepeatedRead> {
 public:
  RepeatedRead(std::shared_ptr<api::Call> client, MonotonicTime until, ForwardAgain again)
      : client_(std::move(client)), until_(until), again_(std::move(again)) {}

  std::optional<std::string_view> Metadata(std::string_view key) const override { return client_->Metadata(key); }
  MonotonicTime deadline() const override { return client_->deadline(); }
  std::string_view peer() const override { return client_->peer(); }
  std::string_view certificate_name() const override { return client_->certificate_name(); }
  size_t unsent_bytes() const override { return client_->unsent_bytes(); }
  void Send(api::WireMessage message) override { client_->Send(std::move(message)); }

  void Finish(absl::Status status) override {
    const bool member_is_gone = status == api::ErrStopped() || status == api::ErrTimeoutDueToConnectionLost();
    if (!member_is_gone || SteadyNow() >= until_ || !again_(shared_from_this())) client_->Finish(std::move(status));
  }

  // Each attempt calls this.
  void WhenCancelled(const std::function<void()>& cancelled) override {
    {
      const MutexLock lock(mutex_);
      cancel_attempt_ = cancelled;
      if (!is_cancelled_) return;
    }
    cancelled();
  }

  void Cancel() {
    std::function<void()> cancel;
    {
      const MutexLock lock(mutex_);
      is_cancelled_ = true;
      cancel = cancel_attempt_;
    }
    if (cancel) cancel();
  }

 private:
  const std::shared_ptr<api::Call> client_;
  const MonotonicTime until_;
  const ForwardAgain again_;
  Mutex mutex_;
  std::function<void()> cancel_attempt_ ABSL_GUARDED_BY(mutex_);
  bool is_cancelled_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

bool IsRepeatable(std::string_view path) {
  return path == "/etcdserverpb.KV/Range" || path == "/etcdserverpb.Lease/LeaseTimeToLive" ||
         path == "/etcdserverpb.Lease/LeaseLeases" || path == "/etcdserverpb.Cluster/MemberList";
}

std::shared_ptr<api::Call> RepeatRead(std::shared_ptr<api::Call> client, MonotonicTime until, ForwardAgain again) {
  api::Call& call = *client;
  const auto read = std::make_shared<RepeatedRead>(std::move(client), until, std::move(again));
  call.WhenCancelled([weak = std::weak_ptr(read)] {
    if (const std::shared_ptr<RepeatedRead> running = weak.lock()) running->Cancel();
  });
  return read;
}

}  // namespace regent::server
