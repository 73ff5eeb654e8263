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
  kOverloaded = 1,  // as kStalled, but the other voters are not much faster, so no vote or leadership moves
  kSlow = 2,        // its work is delayed, and the other voters are much (at least four times) faster
  kStalled = 3,     // its work hangs for 3 election timeouts or its process keeps pausing; the others are much faster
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
