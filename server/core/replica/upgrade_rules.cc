#include "server/core/replica/upgrade_rules.h"

#include <algorithm>
#include <chrono>

#include "storage/disk/formats.h"

namespace regent::server {
namespace {

// Every ten minutes in seven days. The record counts whole seconds.
Duration SaveInterval(Duration period) { return std::max<Duration>(period / 1008, std::chrono::seconds(1)); }

bool HasGoneBack(const UpgradeFacts& facts) {
  const storage::UpgradeProgress& saved = facts.record.progress;
  return facts.HasNodeBelow(saved.format) || (saved.term != static_cast<uint32_t>(facts.term.value) &&
                                              saved.term != static_cast<uint32_t>(facts.previous_term.value));
}

}  // namespace

uint8_t OldestFormatBeside(uint8_t own) { return std::min(own, storage::kPreviousFormat); }

UpgradeStep NextUpgradeStep(const UpgradeFacts& facts) {
  using enum storage::UpgradeChoice::Kind;
  const storage::UpgradeProgress& saved = facts.record.progress;
  const uint8_t next = facts.ReadableByAll();
  const storage::UpgradeChoice::Kind choice = facts.record.choice.AppliedTo(next);
  if (const uint8_t oldest = OldestFormatBeside(facts.own); facts.format < oldest) {
    if (choice == kHold) return KeepFormat();
    const bool is_new = facts.format <= storage::kNewStoreFormatMax;
    return RaiseFormat{is_new && !facts.HasNodeBelow(facts.own) ? facts.own : oldest};
  }
  const bool may_rise = next > facts.format && choice != kHold;
  if (may_rise && choice == kFinish) return RaiseFormat{next};

  const bool has_begun = saved.format > facts.format;
  if (has_begun && HasGoneBack(facts)) return storage::UpgradeProgress();
  const Duration left = PeriodLeft(facts.record, next, facts.period);
  if (may_rise && facts.unsaved >= left) return RaiseFormat{next};

  const auto term = static_cast<uint32_t>(facts.term.value);
  if (next > facts.format && left > Duration::zero() && facts.unsaved >= SaveInterval(facts.period)) {
    const Duration waited = std::min(facts.period, facts.period - left + facts.unsaved);
    return storage::UpgradeProgress{next, std::chrono::floor<std::chrono::seconds>(waited), term};
  }
  if (has_begun && saved.term != term) return storage::UpgradeProgress{saved.format, saved.waited, term};
  return KeepFormat();
}

Duration PeriodLeft(const storage::UpgradeRecord& record, uint8_t format, Duration period) {
  if (record.choice.AppliedTo(format) == storage::UpgradeChoice::Kind::kFinish) return Duration::zero();
  return record.progress.format == format ? period - std::min<Duration>(period, record.progress.waited) : period;
}

uint8_t UpgradeFacts::ReadableByAll() const { return std::ranges::min(readable); }

bool UpgradeFacts::HasNodeBelow(uint8_t wanted) const {
  return std::ranges::any_of(readable, [wanted](uint8_t one) { return one != 0 && one < wanted; });
}

}  // namespace regent::server
