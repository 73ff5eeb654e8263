// Why a member that runs and sends reports does not serve its clients well. server/healing/health/progress_rules.h decides it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace regent::server {

enum class Ailment : uint8_t {
  kNone = 0,
  kOverloaded = 1,  // its work has waited for long, but the others are no better off, so nothing moves
  kSlow = 2,        // its work waits much longer than that of the others
  kStalled = 3,     // the same, and its oldest work has waited for long
  kCutOff = 4,      // its links to several members are broken, while those between the others are not
};

// For JSON, and for operators. Both are empty for kNone.
constexpr const char* AilmentName(Ailment ailment) {
  return std::array{"", "overloaded", "slow", "stalled", "cut_off"}[static_cast<size_t>(ailment)];
}
constexpr const char* AilmentText(Ailment ailment) {
  return std::array{"", "its work has waited for seconds", "much slower than the others",
                    "stalled: its disk or its process hangs", "its links keep breaking"}[static_cast<size_t>(ailment)];
}

}  // namespace regent::server
