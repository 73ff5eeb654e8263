// Keeps a cluster from using a revision twice after it has lost writes, in a restore or a recovery.
//
// Clients cache data by its revision, and cannot notice that a revision has got another meaning. So the store must
// continue above every revision that a client has seen. The store does not know those revisions, and a fixed jump does
// not help either: two restores of one backup would jump to the same place. Instead, the store jumps to the *revision
// of the clock*, which grows by a million each second. No cluster writes that fast. With correct clocks, no revision
// is therefore ever above the revision of the clock, and each jump lands above all earlier revisions.
//
// The state machine uses these numbers, so they are a part of the command format. The functions are pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace regent::storage {

// 2026-01-01T00:00:00Z, in Unix seconds. A clock that shows an earlier time is wrong.
inline constexpr double kFirstClockSecond = 1'767'225'600;

// 0 up to kFirstClockSecond. For 285 years, the result fits into a double, as some clients of the JSON API need.
constexpr int64_t ClockRevision(double unix_seconds) {
  constexpr double kRevisionsPerSecond = 1e6, kSecondsMax = 1e11;
  return static_cast<int64_t>(kRevisionsPerSecond * std::clamp(unix_seconds - kFirstClockSecond, 0.0, kSecondsMax));
}

}  // namespace regent::storage
