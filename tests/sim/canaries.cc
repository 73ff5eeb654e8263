#include "tests/sim/canaries.h"

#include <fnmatch.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <map>

#include "tests/sim/child.h"

namespace regent::sim {
namespace {

class CanaryFinder {
 public:
  CanaryFinder(const Mode& mode, const CanarySearch& search) : mode_(mode), search_(search) {}

  bool Find(const Canary& canary) {
    if (Finds(canary, canary.seed)) return true;
    for (uint64_t seed = search_.first.seed, left = search_.seeds; left > 0; ++seed) {
      const auto is_drawn = [&](std::string_view fault) { return fault.empty() || mode_.draws(seed, fault); };
      if (seed == canary.seed || !std::ranges::all_of(canary.faults, is_drawn)) continue;
      --left;
      if (!Finds(canary, seed)) continue;
      std::printf("%s: record seed %" PRIu64 " instead of %" PRIu64 " in tests/sim/canary_table.cc\n", canary.name,
                  seed, canary.seed);
      return true;
    }
    std::printf("%s: NOT FOUND in %" PRIu64 " seeds by the check \"%s\"\n", canary.name, search_.seeds, canary.check);
    return false;
  }

  int failed_controls() const {
    return static_cast<int>(std::ranges::count(controls_, false, &Controls::value_type::second));
  }

 private:
  using Controls = std::map<uint64_t, bool>;  // whether each seed passes without a planted bug

  bool Finds(const Canary& canary, uint64_t seed) {
    Mutants mutants;
    canary.plant(mutants);
    const std::string broken = RunApart(seed, mutants);
    if (broken.empty()) return false;
    if (fnmatch((std::string("*") + canary.check + "*").c_str(), broken.c_str(), 0) != 0) {
      std::printf("%s: another check fails with seed %" PRIu64 ": %s\n", canary.name, seed, broken.c_str());
      return false;
    }
    if (!PassesWithoutBug(seed)) return false;
    std::printf("%s: seed %" PRIu64 ": %s\n", canary.name, seed, broken.c_str());
    return true;
  }

  bool PassesWithoutBug(uint64_t seed) {
    if (const auto known = controls_.find(seed); known != controls_.end()) return known->second;
    const std::string broken = RunApart(seed, {});
    if (!broken.empty()) {
      std::printf("seed %" PRIu64 " FAILS without a planted bug: %s\n%s", seed, broken.c_str(),
                  ReplayLine(search_.command, seed).c_str());
    }
    return controls_[seed] = broken.empty();
  }

  // Returns the broken guarantee. A planted bug may crash the process.
  std::string RunApart(uint64_t seed, const Mutants& mutants) const {
    Trial trial = search_.first;
    trial.seed = seed;
    trial.mutants = mutants;
    const absl::StatusOr<std::string> broken = Child::Start([&] { return mode_.run(trial).broken; }).Await();
    return broken.value_or(std::string(broken.status().message()));
  }

  const Mode& mode_;
  const CanarySearch& search_;
  Controls controls_;
};

}  // namespace

int RunCanaries(const Mode& mode, std::span<const Canary> canaries, const CanarySearch& search) {
  CanaryFinder finder(mode, search);
  int passed = 0, failed = 0;
  for (const Canary& canary : canaries) ++(finder.Find(canary) ? passed : failed);
  failed += finder.failed_controls();
  std::printf("sim canaries: %d passed, %d failed\n", passed, failed);
  return failed == 0 && passed > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace regent::sim
