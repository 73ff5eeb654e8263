#include "server/bucket/retrying_bucket.h"

#include <type_traits>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/bucket/waiter.h"

namespace regent::server {
namespace {

class RetryingBucket final : public storage::Bucket {
 public:
  RetryingBucket(std::unique_ptr<storage::Bucket> bucket, Duration first_pause)
      : bucket_(std::move(bucket)), first_pause_(first_pause) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Retry([&] { return bucket_->Put(name, bytes); });
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) override {
    return Retry([&] { return bucket_->Get(name, bytes_max); });
  }
  absl::StatusOr<storage::ListedPage> List(const std::string& prefix, const std::string& after,
                                           size_t count_max) override {
    return Retry([&] { return bucket_->List(prefix, after, count_max); });
  }
  absl::Status Delete(const std::string& name) override {
    return Retry([&] { return bucket_->Delete(name); });
  }
  std::optional<int64_t> answered_at() const override { return bucket_->answered_at(); }
  void Cancel() override {
    waiter_.Cancel();
    bucket_->Cancel();
  }

 private:
  static bool IsTransient(const absl::Status& status) { return absl::IsUnavailable(status); }
  template <typename Value>
  static bool IsTransient(const absl::StatusOr<Value>& result) {
    return IsTransient(result.status());
  }

  template <typename Call>
  std::invoke_result_t<Call> Retry(Call call) {
    for (int retries = 0;; ++retries) {
      auto result = call();
      if (!IsTransient(result)) has_answered_ = true;
      if (!IsTransient(result) || retries == (has_answered_ ? 5 : 2)) return result;
      REGENT_RETURN_IF_ERROR(waiter_.Pause(first_pause_ * (1 << retries)));
    }
  }

  const std::unique_ptr<storage::Bucket> bucket_;
  const Duration first_pause_;
  BucketWaiter waiter_;
  bool has_answered_ = false;
};

}  // namespace

std::unique_ptr<storage::Bucket> WithRetries(std::unique_ptr<storage::Bucket> bucket,
                                             std::chrono::milliseconds first_pause) {
  return std::make_unique<RetryingBucket>(std::move(bucket), first_pause);
}

}  // namespace regent::server
