#include "server/healing/health/member_health.h"

#include "server/core/replica/step_times.h"

namespace regent::server {
namespace {

// In multiples of E:
constexpr int kReadyAfter = 5;
constexpr int kReadyAgainAfter = 30;
constexpr int kLostAfter = 7;
constexpr size_t kUnableSamplesMax = 20;  // of those in the last 60 E

constexpr Duration kLostCounts = std::chrono::minutes(10);

constexpr Duration kSlowStep = StepTimes::kSlowStep;
constexpr std::chrono::microseconds kFastStep = std::chrono::milliseconds(50);
constexpr Duration kSlowAfter = std::chrono::seconds(60);
constexpr Duration kFastAfter = std::chrono::minutes(10);

}  // namespace

void MemberHealth::Observe(MonotonicTime now, bool able, std::chrono::microseconds step) {
  if (able && !able_since_.has_value()) {
    able_since_ = now;
    if (!was_able_) unable_.reset();
    was_able_ = true;
  } else if (!able && able_since_.has_value()) {
    able_since_.reset();
    unable_since_ = now;
  }
  for (; next_sample_ <= now; next_sample_ += election_timeout_) {
    unable_ <<= 1;
    unable_[0] = !able && unable_since_ <= now;
  }

  const bool lost_lately = lost_at_.has_value() && now - *lost_at_ < kLostCounts;
  const int wait = lost_lately ? kReadyAgainAfter : kReadyAfter;
  ready_ = able && now - *able_since_ >= wait * election_timeout_;
  const bool unable_for_long = !able && now - unable_since_ >= kLostAfter * election_timeout_;
  lost_ = !ready_ && (unable_for_long || unable_.count() >= kUnableSamplesMax);
  if (lost_ && was_able_) lost_at_ = now;
  ObserveStep(now, step);
}

// An unknown time proves nothing: it interrupts a slow period, and does not interrupt a fast one.
void MemberHealth::ObserveStep(MonotonicTime now, std::chrono::microseconds step) {
  if (step < kSlowStep) slow_since_.reset();
  if (step >= kFastStep) fast_since_.reset();
  if (step >= kSlowStep && !slow_since_.has_value()) slow_since_ = now;
  if (step.count() > 0 && step < kFastStep && !fast_since_.has_value()) fast_since_ = now;
  if (slow_since_.has_value() && now - *slow_since_ >= kSlowAfter) slow_ = true;
  if (fast_since_.has_value() && now - *fast_since_ >= kFastAfter) slow_ = false;
}

}  // namespace regent::server
