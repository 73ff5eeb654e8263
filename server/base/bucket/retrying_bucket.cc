#include "server/base/bucket/retrying_bucket.h"

#include <algorithm>
#include <utility>

#include "api/contract/status_macros.h"

namespace regent::server {
namespace {

constexpr Duration kAttemptTimeoutMax = std::chrono::minutes(1);
constexpr int kTimeoutPerAnswerTime = 4;
constexpr Duration kFirstAttemptsApart = std::chrono::milliseconds(250);
constexpr int kPauseDoublingsMax = 7;
constexpr int kEarlyRetries = 2;

absl::Status StatusOfAttempt(const absl::Status& status) { return status; }
template <typename Value>
absl::Status StatusOfAttempt(const absl::StatusOr<Value>& result) {
  return result.status();
}

}  // namespace

RetryingBucket::RetryingBucket(std::unique_ptr<storage::Bucket> bucket, RetryRules rules)
    : bucket_(std::move(bucket)), rules_(std::move(rules)) {}

Duration RetryingBucket::Timeout() const {
  const Duration usual = std::max(rules_.first_timeout, kTimeoutPerAnswerTime * std::ranges::max(answer_times_));
  const Duration least = std::max(rules_.first_timeout, has_answered_ ? Duration::zero() : rules_.timeout_until_answer);
  return std::max(least, std::min(usual * (1 << doublings_), kAttemptTimeoutMax));
}

template <typename Call>
std::invoke_result_t<Call> RetryingBucket::Retry(Call call) {
  for (int retries = 0;; ++retries) {
    if (rules_.is_abandoned && rules_.is_abandoned()) return absl::AbortedError("the request is no longer needed");
    const Duration timeout = Timeout();
    bucket_->SetTimeout(timeout);
    const MonotonicTime begun = rules_.now();
    auto result = call();
    const Duration took = rules_.now() - begun;
    const bool is_transient = absl::IsUnavailable(StatusOfAttempt(result));
    if (!is_transient || bucket_->answered_at().has_value()) has_answered_ = true;
    doublings_ = is_transient && timeout < kAttemptTimeoutMax ? doublings_ + 1 : 0;
    if (!is_transient) {
      std::shift_right(answer_times_.begin(), answer_times_.end(), 1);
      answer_times_.front() = took;
      return result;
    }
    if (retries >= rules_.retries || (retries >= kEarlyRetries && !has_answered_)) return result;
    if (retries == kEarlyRetries && rules_.on_outage) rules_.on_outage(StatusOfAttempt(result));
    const Duration apart = kFirstAttemptsApart * (1 << std::min(retries, kPauseDoublingsMax));
    if (took < apart) REGENT_RETURN_IF_ERROR(bucket_->Pause(apart - took));
  }
}

absl::Status RetryingBucket::Put(const std::string& name, std::string_view bytes) {
  REGENT_RETURN_IF_ERROR(Retry([&] { return bucket_->Put(name, bytes); }));
  put_time_ = std::min(answer_times_.front(), std::exchange(last_put_time_, answer_times_.front()));
  return absl::OkStatus();
}

absl::StatusOr<std::string> RetryingBucket::Get(const std::string& name, size_t bytes_max) {
  return Retry([&] { return bucket_->Get(name, bytes_max); });
}

absl::Status RetryingBucket::Touch(const std::string& name) {
  return Retry([&] { return bucket_->Touch(name); });
}

absl::StatusOr<storage::ListedPage> RetryingBucket::List(const std::string& prefix, const std::string& after,
                                                         size_t count_max) {
  return Retry([&] { return bucket_->List(prefix, after, count_max); });
}

absl::Status RetryingBucket::Delete(const std::string& name) {
  return Retry([&] { return bucket_->Delete(name); });
}

}  // namespace regent::server
