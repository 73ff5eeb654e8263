#include "server/base/bucket/retrying_bucket.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/bucket/waiter.h"

namespace regent::server {
namespace {

class RetryingBucket final : public storage::Bucket {
 public:
  RetryingBucket(std::unique_ptr<storage::Bucket> bucket, RetryRules rules)
      : bucket_(std::move(bucket)), rules_(std::move(rules)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Retry([&] { return bucket_->Put(name, bytes); });
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) override {
    return Retry([&] { return bucket_->Get(name, bytes_max); });
  }
  absl::Status Touch(const std::string& name) override {
    return Retry([&] { return bucket_->Touch(name); });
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
  static const absl::Status& StatusOf(const absl::Status& status) { return status; }
  template <typename Value>
  static const absl::Status& StatusOf(const absl::StatusOr<Value>& result) {
    return result.status();
  }

  template <typename Call>
  std::invoke_result_t<Call> Retry(Call call) {
    constexpr int kEarlyRetries = 2, kDoublingsMax = 5;
    for (int retries = 0;; ++retries) {
      auto result = call();
      const bool is_transient = absl::IsUnavailable(StatusOf(result));
      has_answered_ |= !is_transient || bucket_->answered_at().has_value();
      if (!is_transient || retries == (has_answered_ ? rules_.retries : kEarlyRetries)) return result;
      if (retries == kEarlyRetries && rules_.on_outage) rules_.on_outage(StatusOf(result));
      REGENT_RETURN_IF_ERROR(waiter_.Pause(rules_.first_pause * (1 << std::min(retries, kDoublingsMax))));
    }
  }

  const std::unique_ptr<storage::Bucket> bucket_;
  const RetryRules rules_;
  BucketWaiter waiter_;
  bool has_answered_ = false;
};

}  // namespace

std::unique_ptr<storage::Bucket> WithRetries(std::unique_ptr<storage::Bucket> bucket, RetryRules rules) {
  return std::make_unique<RetryingBucket>(std::move(bucket), std::move(rules));
}

}  // namespace regent::server
