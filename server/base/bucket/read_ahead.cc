#include "server/base/bucket/read_ahead.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/runtime/mutex.h"

namespace regent::server {
namespace {

class ReadAheadBucket final : public storage::Bucket {
 public:
  ReadAheadBucket(std::unique_ptr<storage::Bucket> bucket, std::function<std::unique_ptr<storage::Bucket>()> open)
      : bucket_(std::move(bucket)), open_(std::move(open)) {}
  ~ReadAheadBucket() override {
    EndDownloads();
    for (std::thread& thread : threads_) thread.join();
  }

  void Expect(const storage::ListedObject& object) override {
    const MutexLock lock(mutex_);
    if (object.bytes > kAheadBytesMax || is_ended_) return;
    downloads_.push_back(std::make_shared<Download>(Download{object}));
    // A few objects are not worth a connection.
    if (threads_.size() < std::min(downloads_.size() / 2, kConnectionsMax)) AddThread();
    changed_.NotifyAll();
  }

  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) override {
    std::optional<std::string> bytes = TakeDownload(name);
    if (bytes.has_value() && bytes->size() <= bytes_max) return *std::move(bytes);
    return bucket_->Get(name, bytes_max);
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override { return bucket_->Put(name, bytes); }
  absl::Status Touch(const std::string& name) override { return bucket_->Touch(name); }
  absl::StatusOr<storage::ListedPage> List(const std::string& prefix, const std::string& after,
                                           size_t count_max) override {
    return bucket_->List(prefix, after, count_max);
  }
  absl::Status Delete(const std::string& name) override { return bucket_->Delete(name); }
  std::optional<int64_t> answered_at() const override { return bucket_->answered_at(); }
  void Cancel() override {
    EndDownloads();
    bucket_->Cancel();
  }

 private:
  static constexpr size_t kConnectionsMax = 24;
  static constexpr uint64_t kAheadBytesMax = 1 << 20;

  struct Download {
    storage::ListedObject object;
    enum class State : uint8_t { kWaiting, kRunning, kEnded } state = State::kWaiting;
    std::optional<std::string> bytes = std::nullopt;  // after a success
  };

  void AddThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::unique_ptr<storage::Bucket> other = open_();
    try {
      threads_.emplace_back([this, &bucket = *other] { Work(bucket); });
    } catch (const std::system_error&) {
      return;  // the downloads only take longer
    }
    others_.push_back(std::move(other));
  }

  void Work(storage::Bucket& bucket) {
    while (const std::shared_ptr<Download> download = AwaitTurn()) {
      absl::StatusOr<std::string> bytes = bucket.Get(download->object.name, download->object.bytes);
      const MutexLock lock(mutex_);
      download->state = Download::State::kEnded;
      if (bytes.ok()) download->bytes = *std::move(bytes);
      changed_.NotifyAll();
    }
  }

  // Null: the downloads have ended.
  std::shared_ptr<Download> AwaitTurn() {
    const MutexLock lock(mutex_);
    for (; !is_ended_; changed_.Wait(mutex_)) {
      uint64_t bytes = 0;
      for (const std::shared_ptr<Download>& download : downloads_) {
        bytes += download->object.bytes;
        if (bytes > kAheadBytesMax) break;
        if (download->state != Download::State::kWaiting) continue;
        download->state = Download::State::kRunning;
        return download;
      }
    }
    return nullptr;
  }

  // Also forgets the hints before this one.
  std::optional<std::string> TakeDownload(const std::string& name) {
    const MutexLock lock(mutex_);
    const auto found = std::ranges::find_if(downloads_, [&name](const auto& one) { return one->object.name == name; });
    if (found == downloads_.end()) return std::nullopt;
    const std::shared_ptr<Download> download = std::move(*found);
    downloads_.erase(downloads_.begin(), found + 1);
    changed_.NotifyAll();
    while (download->state == Download::State::kRunning) changed_.Wait(mutex_);
    return std::move(download->bytes);
  }

  void EndDownloads() {
    const MutexLock lock(mutex_);
    is_ended_ = true;
    for (const std::unique_ptr<storage::Bucket>& other : others_) other->Cancel();
    changed_.NotifyAll();
  }

  const std::unique_ptr<storage::Bucket> bucket_;
  const std::function<std::unique_ptr<storage::Bucket>()> open_;
  std::vector<std::thread> threads_;
  Mutex mutex_;
  Condition changed_;
  std::vector<std::unique_ptr<storage::Bucket>> others_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::shared_ptr<Download>> downloads_ ABSL_GUARDED_BY(mutex_);
  bool is_ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

std::unique_ptr<storage::Bucket> WithReadAhead(std::unique_ptr<storage::Bucket> bucket,
                                               std::function<std::unique_ptr<storage::Bucket>()> open) {
  return std::make_unique<ReadAheadBucket>(std::move(bucket), std::move(open));
}

}  // namespace regent::server
