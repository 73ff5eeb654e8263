// The kinds of gray failure. An *ailment* is the reason why a member does not serve its clients well, although it runs
// and sends its health reports. Each member diagnoses itself (server/healing/health/progress_rules.h) and includes the
// result in its reports. The member's *work* consists of the writes to its log and the operations of its store.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace regent::server {

enum class Ailment : uint8_t {
  kNone = 0,
  kOverloaded = 1,  // its work has waited for long, but the others are no faster, so no vote or leadership moves
  kSlow = 2,        // its work waits much longer than that of the other members
  kStalled = 3,     // it is much slower than the others, and its work has hung for long or its process keeps pausing
  kCutOff = 4,      // its network links to several members are broken, while those between the others work
};

// AilmentName is the identifier for JSON, and AilmentText the description for operators. Both are empty for kNone.
constexpr const char* AilmentName(Ailment ailment) {
  return std::array{"", "overloaded", "slow", "stalled", "cut_off"}[static_cast<size_t>(ailment)];
}
constexpr const char* AilmentText(Ailment ailment) {
  return std::array{"", "its work has waited for seconds", "much slower than the others",
                    "stalled: its disk or its process hangs", "its links keep breaking"}[static_cast<size_t>(ailment)];
}

}  // namespace regent::server
