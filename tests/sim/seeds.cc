#include "tests/sim/seeds.h"

#include <unistd.h>

#include <algorithm>
#include <cinttypes>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <sstream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/sim/child.h"

namespace regent::sim {
namespace {

// The sums over some seeds.
struct Tally {
  uint64_t passed = 0, failed = 0;
  double cpu_seconds = 0;
  Counters counters;

  void Add(const Tally& more) {
    passed += more.passed;
    failed += more.failed;
    cpu_seconds += more.cpu_seconds;
    if (counters.empty()) {
      counters = more.counters;
    } else {
      for (size_t i = 0; i < more.counters.size(); ++i) counters.at(i).second += more.counters[i].second;
    }
  }
  uint64_t CountOf(const std::string& name) const {
    const auto found = std::ranges::find(counters, name, &Counters::value_type::first);
    return found == counters.end() ? 0 : found->second;
  }
  bool HasGap() const { return std::ranges::count(counters, 0U, &Counters::value_type::second) > 0; }

  std::string Encode() const {
    return absl::StrCat(passed, " ", failed, " ", cpu_seconds, " ",
                        absl::StrJoin(counters, " ", absl::PairFormatter(" ")));
  }
  static Tally Decode(const std::string& text) {
    Tally tally;
    std::istringstream in(text);
    in >> tally.passed >> tally.failed >> tally.cpu_seconds;
    for (Counters::value_type one; in >> one.first >> one.second;) tally.counters.push_back(one);
    return tally;
  }
};

// While it exists, a crash of the process prints the replay line.
class ReplayAfterCrash {
 public:
  explicit ReplayAfterCrash(const std::string& line) {
    std::snprintf(line_, sizeof line_, "%s", line.c_str());
    for (const int number : kSignals) std::signal(number, OnSignal);
  }
  ~ReplayAfterCrash() {
    for (const int number : kSignals) std::signal(number, SIG_DFL);
  }

 private:
  static void OnSignal(int number) {
    if (write(STDERR_FILENO, line_, std::strlen(line_)) < 0) _exit(EXIT_FAILURE);
    std::signal(number, SIG_DFL);
    std::raise(number);
  }

  static constexpr int kSignals[] = {SIGABRT, SIGSEGV};
  static inline char line_[512];  // a signal handler takes no argument
};

Tally RunSeed(const Mode& mode, const SeedPlan& plan, uint64_t offset) {
  const double begun = plan.cpu_seconds();
  Trial trial = plan.first;
  trial.seed += offset;
  const std::string replay = ReplayLine(plan.command, trial.seed);
  const ReplayAfterCrash after_crash(replay);
  Outcome outcome = mode.run(trial);
  if (outcome.broken.empty()) outcome.broken = outcome.vacuous;
  if (outcome.broken.empty() && offset % mode.twice_one_in == 0 && mode.run(trial).trace_hash != outcome.trace_hash)
    outcome.broken = "the same seed ran differently the second time";
  Tally tally{.cpu_seconds = plan.cpu_seconds() - begun, .counters = std::move(outcome.counters)};
  ++(outcome.broken.empty() ? tally.passed : tally.failed);
  if (tally.failed > 0) std::printf("seed %" PRIu64 ": %s\n%s", trial.seed, outcome.broken.c_str(), replay.c_str());
  std::fflush(stdout);
  return tally;
}

// Runs the seeds at the offsets from `begin` to before `end`. A job that crashes counts as one failure.
Tally RunSeedRange(const Mode& mode, const SeedPlan& plan, uint64_t begin, uint64_t end) {
  const auto run_job = [&](uint64_t job) {
    Tally tally;
    for (uint64_t offset = begin + job; offset < end; offset += plan.jobs) tally.Add(RunSeed(mode, plan, offset));
    return tally;
  };
  if (plan.jobs == 1) return run_job(0);
  std::vector<Child> children;
  children.reserve(plan.jobs);
  for (uint64_t job = 0; job < plan.jobs; ++job)
    children.push_back(Child::Start([&] { return run_job(job).Encode(); }));
  Tally all;
  for (const Child& child : children) {
    const absl::StatusOr<std::string> result = child.Await();
    if (!result.ok()) std::printf("%s\n", std::string(result.status().message()).c_str());
    all.Add(result.ok() ? Tally::Decode(*result) : Tally{.failed = 1});
  }
  return all;
}

// Returns the number of counters that fail the run.
uint64_t EvaluateCoverage(const Tally& all, bool is_evaluated) {
  uint64_t gaps = 0;
  std::printf("coverage:");
  for (const auto& [name, count] : all.counters) {
    const bool fails = count == 0 && is_evaluated;
    std::printf(" %s=%" PRIu64 "%s", name.c_str(), count, fails ? "(!)" : "");
    gaps += fails ? 1 : 0;
  }
  std::printf(is_evaluated ? "\n" : "\ncoverage is not judged in this run: counters may stay at zero\n");
  return gaps;
}

// A short run can exceed the maximum by chance, so it gets a tolerance of three standard deviations. The rounds of one seed depend
// on each other, so each seed counts as one sample.
bool EvaluateExcuse(const Tally& all, const ExcuseLimit& limit, uint64_t seeds) {
  const uint64_t rounds = all.CountOf("rounds");
  const double percent =
      100 * static_cast<double>(all.CountOf(limit.counter)) / static_cast<double>(std::max<uint64_t>(rounds, 1));
  const double tolerance = 3 * std::sqrt(limit.percent_max * (100 - limit.percent_max) / static_cast<double>(seeds));
  const bool holds = seeds < kJudgedSeedsMin || percent <= limit.percent_max + tolerance;
  std::printf("%s: %.1f%% of %" PRIu64 " rounds; the maximum is %d%%", limit.counter.c_str(), percent, rounds,
              limit.percent_max);
  if (seeds < kJudgedSeedsMin) {
    std::printf(", which is not judged below %" PRIu64 " seeds\n", kJudgedSeedsMin);
  } else {
    std::printf(", plus %.1f for chance%s\n", tolerance, holds ? "" : ": TOO MANY histories are excused");
  }
  return holds;
}

}  // namespace

int RunSeeds(const Mode& mode, const SeedPlan& plan) {
  Tally all;
  uint64_t seeds = 0;
  const auto run = [&](uint64_t more) {
    all.Add(RunSeedRange(mode, plan, seeds, seeds + more));
    seeds += more;
  };
  run(!plan.seconds.has_value() ? plan.seeds : plan.needs_coverage ? kJudgedSeedsMin : 1);
  while (all.cpu_seconds < plan.seconds.value_or(0)) run(1);
  const bool is_evaluated = plan.needs_coverage && seeds >= kJudgedSeedsMin;
  while (is_evaluated && all.HasGap() && all.failed == 0 && seeds < kCoverageSeedsMax) run(plan.jobs);

  all.failed +=
      EvaluateCoverage(all, is_evaluated && all.failed == 0);  // a failure has ended the search for rare events
  for (const ExcuseLimit& limit : mode.excuses) all.failed += EvaluateExcuse(all, limit, seeds) ? 0 : 1;
  std::printf("seeds %" PRIu64 " to %" PRIu64 " in %.1f CPU-seconds: %.2f seeds for each CPU-second\n", plan.first.seed,
              plan.first.seed + seeds - 1, all.cpu_seconds, static_cast<double>(seeds) / all.cpu_seconds);
  if (all.failed == 0) {
    std::printf("no failure in %" PRIu64 " runs bounds the rate of failures at %.3f (95 %%)\n", all.passed,
                std::min(1.0, 3.0 / static_cast<double>(all.passed)));
  }
  std::printf("sim: %" PRIu64 " passed, %" PRIu64 " failed\n", all.passed, all.failed);
  return all.failed == 0 && all.passed > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace regent::sim
