// Checks the choice of voters in one view: compares it with the model (model.h), then changes the voters again and
// again as the controller would, and checks what must hold after each change.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "server/base/planted/placement/mutants.h"
#include "server/healing/placement/choose.h"
#include "server/healing/placement/view.h"

namespace regent::server {

struct Counters {
  std::array<uint64_t, 10> views_by_changes{};  // how many views were stable after so many changes
  std::array<uint64_t, static_cast<size_t>(Why::kPressure) + 1> choices{};
  uint64_t blocked = 0;
};

// "" if everything holds; otherwise what does not.
std::string Check(VotersView view, const VotersMutants& mutants, Counters& counters);

}  // namespace regent::server
