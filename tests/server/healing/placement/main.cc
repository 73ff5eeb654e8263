// voters_model --views N --large-views N --seed S     checks N random views of up to 7 members, and N of 8 to 15
// voters_model --canaries                             checks that each planted bug is found
//
// The last line of output is "voters: N passed, N failed". A failure prints the command that replays it.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "tests/server/healing/placement/check.h"
#include "tests/server/healing/placement/random_view.h"

namespace regent::server {
namespace {

constexpr uint64_t kCanaryViews = 10'000;
constexpr uint64_t kViewsForAllReasons = 10'000;  // so many views must contain every reason for a change

struct Size {
  const char* flag;
  size_t members_min;
  size_t members_max;
};
constexpr Size kSmall{"--views", 1, 7};
constexpr Size kLarge{"--large-views", 8, 15};

struct Canary {
  const char* name;
  VotersMutants mutants;
};
constexpr Canary kCanaries[] = {
    {"choose-unready", {.choose_unready = true}},
    {"ignore-able-voters", {.ignore_able_voters = true}},
    {"shrink-after-failure", {.shrink_after_failure = true}},
    {"ignore-majorities", {.ignore_majorities = true}},
    {"ignore-broken-links", {.ignore_broken_links = true}},
    {"move-at-peak", {.move_at_peak = true}},
};

bool RunViews(const Size& size, uint64_t views, uint64_t first_seed) {
  Counters counters;
  for (uint64_t seed = first_seed; seed < first_seed + views; ++seed) {
    const std::string error = Check(MakeRandomView(seed, size.members_min, size.members_max), {}, counters);
    if (error.empty()) continue;
    std::printf("FAILED: %s\nreplay: voters_model %s 1 --seed %llu\n", error.c_str(), size.flag,
                static_cast<unsigned long long>(seed));
    return false;
  }
  std::printf("%llu views of %zu to %zu members; stable after", static_cast<unsigned long long>(views),
              size.members_min, size.members_max);
  for (size_t changes = 0; changes < counters.views_by_changes.size(); ++changes) {
    const auto count = static_cast<unsigned long long>(counters.views_by_changes[changes]);
    if (count > 0) std::printf(" %zu changes: %llu", changes, count);
  }
  std::printf("; blocked: %llu\n", static_cast<unsigned long long>(counters.blocked));
  bool complete = counters.blocked > 0;
  for (size_t why = 0; why < counters.choices.size(); ++why) {
    const std::string name(Name(static_cast<Why>(why)));
    std::printf("  %s: %llu", name.c_str(), static_cast<unsigned long long>(counters.choices[why]));
    complete = complete && counters.choices[why] > 0;
  }
  std::printf("\n");
  if (complete || views < kViewsForAllReasons) return true;
  std::printf("FAILED: some reasons never occurred, so these views test too little\n");
  return false;
}

bool RunCanary(const Canary& canary) {
  Counters counters;
  for (uint64_t seed = 1; seed <= kCanaryViews; ++seed) {
    const std::string error =
        Check(MakeRandomView(seed, kSmall.members_min, kSmall.members_max), canary.mutants, counters);
    if (error.empty()) continue;
    std::printf("canary %s: found in view %llu: %s\n", canary.name, static_cast<unsigned long long>(seed),
                error.substr(0, error.find('\n')).c_str());
    return true;
  }
  std::printf("canary %s: NOT FOUND\n", canary.name);
  return false;
}

int Main(int argc, char** argv) {
  uint64_t views = 0, large_views = 0, seed = 1;
  bool canaries = false;
  for (int i = 1; i < argc; ++i) {
    const std::string_view flag = argv[i];
    const bool has_value = i + 1 < argc;
    if (flag == "--canaries") {
      canaries = true;
    } else if (flag == kSmall.flag && has_value) {
      views = std::strtoull(argv[++i], nullptr, 10);
    } else if (flag == kLarge.flag && has_value) {
      large_views = std::strtoull(argv[++i], nullptr, 10);
    } else if (flag == "--seed" && has_value) {
      seed = std::strtoull(argv[++i], nullptr, 10);
    } else {
      std::fprintf(stderr, "usage: %s [--views N] [--large-views N] [--seed S] [--canaries]\n", argv[0]);
      return 2;
    }
  }
  int passed = 0, failed = 0;
  const auto record = [&](bool good) { ++(good ? passed : failed); };
  if (views > 0) record(RunViews(kSmall, views, seed));
  if (large_views > 0) record(RunViews(kLarge, large_views, seed));
  if (canaries) {
    for (const Canary& canary : kCanaries) record(RunCanary(canary));
  }
  std::printf("voters: %d passed, %d failed\n", passed, failed);
  return failed == 0 && passed > 0 ? 0 : 1;
}

}  // namespace
}  // namespace regent::server

int main(int argc, char** argv) { return regent::server::Main(argc, argv); }
