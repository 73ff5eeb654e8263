#include "server/base/runtime/request_memory.h"

#include <algorithm>
#include <utility>

namespace regent::server {
namespace {

constexpr size_t kLargeFromBytes = 16 << 10;  // below half of the first window, from which HTTP/2 would renew it
constexpr size_t kUploadProgressBytes = 64 << 10;
// The first review may follow at once.
constexpr int kSlowFromReviews = 2;
// Limits on the unreserved bytes, in budgets.
constexpr size_t kBudgetsForSiblings = 4, kBudgetsForLarge = 5, kBudgetsForSmall = 6;

void RunAdmitted(const std::vector<std::function<void()>>& admitted) {
  for (const std::function<void()>& on_admitted : admitted) on_admitted();
}

}  // namespace

bool RequestMemory::Claim::OnReceived(size_t bytes, size_t expected_bytes, Siblings siblings) {
  received_bytes_ = bytes;
  if (large_ == nullptr && expected_bytes > kSmallBytes && bytes >= kLargeFromBytes)
    return RequireAdmission(expected_bytes, siblings);
  if (!may_receive()) return true;                         // its whole first window is counted already
  const size_t reserved = std::min(bytes, large_bytes());  // an HTTP/2 client may send more than it has announced
  SetUnreserved(bytes > kTinyBytes ? bytes - reserved : 0);
  return unreserved_bytes_ == 0 || !memory_->HasUnreservedMoreThan(kBudgetsForSmall);
}

bool RequestMemory::Claim::RequireAdmission(size_t expected_bytes, Siblings siblings) {
  large_ = std::make_unique<Large>();
  large_->bytes = expected_bytes;
  SetUnreserved(kSmallBytes);
  return !memory_->HasUnreservedMoreThan(siblings == Siblings::kSome ? kBudgetsForSiblings : kBudgetsForLarge);
}

bool RequestMemory::Claim::OnComplete(size_t bytes) {
  if (is_admitted()) {
    SetUnreserved(0);
    memory_->Move(*large_, Stage::kComplete, bytes);
    return true;
  }
  if (large_ != nullptr) Release();
  SetUnreserved(bytes > kTinyBytes ? bytes : 0);
  return unreserved_bytes_ == 0 || !memory_->HasUnreservedMoreThan(kBudgetsForSmall);
}

void RequestMemory::Claim::Ask(std::function<void()> on_admitted) { memory_->Enqueue(*large_, std::move(on_admitted)); }

bool RequestMemory::Claim::Review(Siblings siblings) {
  if (!may_receive() || received_bytes_ >= reviewed_bytes_ + kUploadProgressBytes) {
    reviewed_bytes_ = received_bytes_;
    silent_reviews_ = 0;
  }
  if (!may_receive()) return false;
  const bool is_silent = ++silent_reviews_ >= memory_->silent_reviews_max_;
  if (large_ != nullptr) return memory_->Review(*large_, is_silent, siblings);
  return is_silent && unreserved_bytes_ > 0 && memory_->HasUnreservedMoreThan(kBudgetsForSiblings - 1);
}

void RequestMemory::Claim::Swap(Claim& other) noexcept {
  std::swap(memory_, other.memory_);
  std::swap(large_, other.large_);
  std::swap(unreserved_bytes_, other.unreserved_bytes_);
  std::swap(received_bytes_, other.received_bytes_);
  std::swap(reviewed_bytes_, other.reviewed_bytes_);
  std::swap(silent_reviews_, other.silent_reviews_);
}

void RequestMemory::Claim::Release() {
  SetUnreserved(0);
  if (large_ != nullptr) memory_->Move(*large_, Stage::kNew, 0);
  large_ = nullptr;
}

void RequestMemory::Claim::SetUnreserved(size_t bytes) {
  if (bytes == unreserved_bytes_) return;
  memory_->unreserved_bytes_.fetch_add(bytes - std::exchange(unreserved_bytes_, bytes), std::memory_order_relaxed);
}

std::shared_ptr<const void> RequestMemory::Share(std::shared_ptr<RequestMemory> memory, Claim claim) {
  struct Shared {
    std::shared_ptr<RequestMemory> memory;
    Claim claim;
  };
  return std::make_shared<const Shared>(Shared{std::move(memory), std::move(claim)});
}

RequestMemory::Use RequestMemory::use() const {
  const MutexLock lock(mutex_);
  return {.bytes = admitted_bytes_ + slow_bytes_ + unreserved_bytes_.load(), .waiting_requests = waiting_.size()};
}

bool RequestMemory::HasUnreservedMoreThan(size_t budgets) const {
  return unreserved_bytes_.load(std::memory_order_relaxed) > budgets * budget_bytes_;
}

void RequestMemory::Enqueue(Large& large, std::function<void()> on_admitted) {
  large.on_admitted = std::move(on_admitted);
  Move(large, Stage::kWaiting, large.bytes);
}

void RequestMemory::Move(Large& large, Stage stage, size_t bytes) {
  Admitted admitted;
  {
    const MutexLock lock(mutex_);
    MoveLocked(large, stage, bytes);
    admitted = Admit();
  }
  RunAdmitted(admitted);
}

bool RequestMemory::Review(Large& large, bool is_silent, Siblings siblings) {
  Admitted admitted;
  {
    const MutexLock lock(mutex_);
    ++large.reviews;
    if (waiting_.empty()) return is_silent && siblings == Siblings::kSome;
    const bool has_reservation = large.stage.load() == Stage::kReceiving;
    if (is_silent) {
      newest_is_next_ = newest_is_next_ || has_reservation;
      return true;
    }
    if (!has_reservation || large.reviews < kSlowFromReviews) return false;
    if (slow_bytes_ + large.bytes <= budget_bytes_) {
      MoveLocked(large, Stage::kSlow, large.bytes);
      newest_is_next_ = true;
      admitted = Admit();
    } else {
      admitted = AdmitShort();
    }
  }
  RunAdmitted(admitted);
  return false;
}

void RequestMemory::MoveLocked(Large& large, Stage stage, size_t bytes) {
  const Stage before = large.stage.exchange(stage);
  if (before == Stage::kWaiting) waiting_.erase(large.place);
  if (before > Stage::kWaiting) (before == Stage::kSlow ? slow_bytes_ : admitted_bytes_) -= large.bytes;
  if (bytes != large.bytes) large.bytes = bytes;  // an admission does not write it, so the owner may read it unlocked
  if (stage == Stage::kWaiting) large.place = waiting_.insert(waiting_.end(), &large);
  if (stage > Stage::kWaiting) (stage == Stage::kSlow ? slow_bytes_ : admitted_bytes_) += bytes;
}

// A request that exceeds the budget is admitted alone.
RequestMemory::Admitted RequestMemory::Admit() {
  Admitted admitted;
  while (!waiting_.empty()) {
    Large& next = *(newest_is_next_ ? waiting_.back() : waiting_.front());
    if (admitted_bytes_ > 0 && admitted_bytes_ + next.bytes > budget_bytes_) return admitted;
    newest_is_next_ = false;
    admitted.push_back(std::exchange(next.on_admitted, nullptr));
    MoveLocked(next, Stage::kReceiving, next.bytes);
  }
  newest_is_next_ = false;
  return admitted;
}

RequestMemory::Admitted RequestMemory::AdmitShort() {
  Admitted admitted;
  for (auto place = waiting_.begin(); place != waiting_.end();) {
    Large& next = **place++;
    if (next.bytes > budget_bytes_ / 8 || admitted_bytes_ + next.bytes > budget_bytes_ + budget_bytes_ / 4) continue;
    admitted.push_back(std::exchange(next.on_admitted, nullptr));
    MoveLocked(next, Stage::kReceiving, next.bytes);
  }
  return admitted;
}

}  // namespace regent::server
