#include "tests/sim/canaries.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <thread>

#include "glog/logging.h"

namespace regent::sim {
namespace {

struct Attempt {
  std::string_view name;
  uint64_t seed = 0;
};

// Runs in a child process, because a mutant may crash it. The child fails if it finds the mutant.
pid_t Start(Attempt attempt, const std::function<std::string(const Mutants&, uint64_t seed)>& run) {
  const auto [name, seed] = attempt;
  std::fflush(nullptr);
  const pid_t child = fork();
  CHECK_GE(child, 0);
  if (child == 0) {
    Mutants mutants;
    CHECK(Plant(name, &mutants)) << name;
    const std::string broken = run(mutants, seed);
    if (!broken.empty()) {
      std::printf("%.*s: seed %llu: %s\n", static_cast<int>(name.size()), name.data(),
                  static_cast<unsigned long long>(seed), broken.c_str());
    }
    std::fflush(nullptr);
    _exit(broken.empty() ? 0 : 1);
  }
  return child;
}

}  // namespace

int RunCanaries(const std::vector<std::string_view>& names, uint64_t first, uint64_t seeds,
                const std::function<std::string(const Mutants&, uint64_t seed)>& run) {
  const size_t jobs = std::max(1U, std::thread::hardware_concurrency());
  int found = 0, missed = 0;
  std::map<pid_t, Attempt> running;
  const auto start = [&](Attempt attempt) { running.emplace(Start(attempt, run), attempt); };
  for (auto next = names.begin(); next != names.end() || !running.empty();) {
    while (next != names.end() && running.size() < jobs) start({.name = *next++, .seed = first});
    int status = 0;
    const auto ended = running.extract(wait(&status));
    PCHECK(!ended.empty());
    const auto [name, seed] = ended.mapped();
    if (status != 0) {
      ++found;
    } else if (seed + 1 < first + seeds) {
      start({.name = name, .seed = seed + 1});
    } else {
      std::printf("%.*s: NOT FOUND in %llu seeds\n", static_cast<int>(name.size()), name.data(),
                  static_cast<unsigned long long>(seeds));
      ++missed;
    }
  }
  std::printf("sim canaries: %d passed, %d failed\n", found, missed);
  return missed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace regent::sim
