// Limits of wall-clock time. They hold on an idle machine, so only the benchmark tests/bench/limits enforces them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string_view>

namespace regent::testing {

// Returns `limit` in the benchmark, and a generous deadline against hangs in all other runs. A test that calls this
// belongs in the list of tests/bench/limits.
inline std::chrono::milliseconds Allowed(std::chrono::milliseconds limit) {
  const char* const enforced = std::getenv("REGENT_TIME_LIMITS");
  if (enforced != nullptr && std::string_view(enforced) == "1") return limit;
  return std::max<std::chrono::milliseconds>(std::chrono::minutes(1), 3 * limit);
}

}  // namespace regent::testing
