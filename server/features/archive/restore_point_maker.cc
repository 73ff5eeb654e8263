#include "server/features/archive/restore_point_maker.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace regent::server {
namespace {

constexpr size_t kNotesMax = 4000;  // more than the longest interval has
constexpr double kNoteAt = 0.95;    // of each second, so that a late timer still meets it

uint64_t UsersAndSettingsOf(const storage::StateMachine& store) {
  return storage::UsersAndSettingsVersion(*store.auth(), store.settings_checksum());
}

}  // namespace

Duration RestorePointMaker::Note(const storage::ArchiveState& state, uint64_t led_term) {
  const std::shared_ptr<const storage::View> view = store_.view();
  if (std::exchange(newest_, state.newest.restore_point) != state.newest.restore_point) {
    proposed_at_ = noted_at_;
    grown_bytes_ = 0;
  }
  noted_at_ = loop_.Now();
  if (std::exchange(led_term_, led_term) != led_term || led_term == 0) late_through_ = view->revision().value;
  grown_bytes_ += std::max<int64_t>(view->logical_size() - std::exchange(size_bytes_, view->logical_size()), 0);
  if (notes_.empty() || notes_.back().revision < view->revision().value)
    notes_.push_back({*noted_at_, view->revision().value});
  while (!notes_.empty() && (notes_.front().revision <= newest_.revision || notes_.size() > kNotesMax))
    notes_.pop_front();
  const double now = clock_.Now(state).value_or(clock_.own());
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(std::floor(now + 0.5) + kNoteAt - now));
}

bool RestorePointMaker::HasChanges(const storage::ArchiveState& state) const {
  return store_.view()->revision().value > state.newest.restore_point.revision ||
         UsersAndSettingsOf(store_) != state.newest.users;
}

bool RestorePointMaker::IsDue(const storage::ArchiveState& state, int64_t interval_seconds, int64_t bytes_max) const {
  if (state.newest.restore_point.number == 0 || !HasChanges(state)) return false;
  return !proposed_at_.has_value() || std::llround(InSeconds(loop_.Now() - *proposed_at_)) >= interval_seconds ||
         grown_bytes_ >= bytes_max || UsersAndSettingsOf(store_) != state.newest.users ||
         store_.view()->compacted().value > state.newest.restore_point.revision;
}

storage::RestorePointRow RestorePointMaker::Next(const storage::ArchiveState& state, uint64_t led_term) const {
  storage::RestorePointRow row;
  row.restore_point = {.number = state.newest.restore_point.number + 1, .revision = store_.view()->revision().value};
  const MonotonicTime at = loop_.Now();
  const std::optional<double> now = clock_.Now(state);
  if (!now.has_value()) return row;
  const auto second = [&](MonotonicTime then) {
    return std::max<int64_t>(std::llround(std::ceil(*now - InSeconds(at - then))), 1);
  };
  row.restore_point.time = second(at);
  for (const Noted& note : notes_) {
    if (note.revision > state.newest.restore_point.revision) row.notes.push_back({second(note.at), note.revision});
  }
  const int64_t late = led_term != led_term_ || led_term == 0 ? row.restore_point.revision : late_through_;
  if (late > state.newest.restore_point.revision)
    row.notes.insert(std::ranges::upper_bound(row.notes, late, {}, &storage::TimeNote::revision), {0, late});
  return row;
}

}  // namespace regent::server
