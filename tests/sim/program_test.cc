// The rules by which seeds and planted bugs pass, with made-up modes.
#include "tests/sim/program.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "glog/logging.h"
#include "tests/sim/canaries.h"
#include "tests/sim/seeds.h"

namespace regent::sim {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

// The standard output of `run`, followed by its exit code.
std::string OutputOf(const std::function<int()>& run) {
  ::testing::internal::CaptureStdout();
  const int code = run();
  return ::testing::internal::GetCapturedStdout() + "exit " + std::to_string(code);
}

class CanaryRules : public ::testing::Test {
 protected:
  // Seed 7 is recorded, and a search tries three seeds.
  std::string Search() {
    return OutputOf([this] { return RunCanaries(mode_, {&canary_, 1}, {.seeds = 3, .command = "sim"}); });
  }

  Canary canary_{"bug", [](Mutants& mutants) { mutants.undo_is_done_early = true; }, 7, "write * is lost"};
  std::map<uint64_t, std::string> with_bug_, without_bug_;  // the failures, by seed
  Mode mode_{.run = [this](const Trial& trial) {
    const std::string broken = (trial.mutants.undo_is_done_early ? with_bug_ : without_bug_)[trial.seed];
    CHECK_NE(broken, "crash");
    return Outcome{.broken = broken};
  }};
};

TEST_F(CanaryRules, TheRecordedSeedComesFirst) {
  with_bug_ = {{1, "write 1 is lost"}, {7, "then write 5 is lost on m1"}};
  EXPECT_EQ(Search(), "bug: seed 7: then write 5 is lost on m1\nsim canaries: 1 passed, 0 failed\nexit 0");
}

TEST_F(CanaryRules, ASearchPassesAndPrintsTheSeedToRecord) {
  with_bug_ = {{2, "no leader"}, {3, "write 1 is lost"}};
  EXPECT_THAT(Search(), AllOf(HasSubstr("record seed 3 instead of 7"), HasSubstr("1 passed, 0 failed\nexit 0")));
}

TEST_F(CanaryRules, AnotherFailureOrACrashDoesNotCount) {
  with_bug_ = {{7, "no leader"}, {1, "crash"}, {2, "write 1 is late"}, {4, "write 1 is lost"}};
  EXPECT_THAT(Search(), AllOf(HasSubstr("seed 7: no leader"), HasSubstr("seed 1: the process crashes"),
                              HasSubstr("NOT FOUND"), HasSubstr("0 passed, 1 failed\nexit 1")));
}

TEST_F(CanaryRules, ASeedThatAlsoFailsWithoutTheBugDoesNotCount) {
  for (const std::string failure : {"write 1 is lost", "no leader", "crash"}) {
    with_bug_ = {{7, "write 1 is lost"}};
    without_bug_ = {{7, failure}};
    EXPECT_THAT(Search(), AllOf(HasSubstr("NOT FOUND"), HasSubstr("0 passed, 2 failed\nexit 1")));
    with_bug_[2] = "write 2 is lost";
    EXPECT_THAT(Search(), AllOf(HasSubstr("replay: sim --seed 7 --seeds 1"), HasSubstr("record seed 2"),
                                HasSubstr("1 passed, 1 failed\nexit 1")));
  }
}

TEST_F(CanaryRules, ASearchSkipsTheSeedsThatCannotDrawTheFaults) {
  canary_.faults = {"deaths"};
  mode_.draws = [](uint64_t seed, std::string_view fault) { return fault == "deaths" && seed % 100 == 0; };
  with_bug_ = {{1, "write 1 is lost"}, {300, "write 1 is lost"}};
  EXPECT_THAT(Search(), HasSubstr("record seed 300"));
}

class SeedRules : public ::testing::Test {
 protected:
  std::string Seeds(SeedPlan plan) {
    plan.cpu_seconds = [this] { return clock_; };
    return OutputOf([&] { return RunSeeds(mode_, plan); });
  }
  std::string Command(const std::vector<std::string>& arguments) {
    return OutputOf([&] { return RunProgram({.name = "sim", .modes = {mode_}}, arguments); });
  }

  double clock_ = 0, seconds_per_run_ = 1;
  uint64_t rare_seed_ = 1, broken_seed_ = 0, excused_of_ten_ = 1;
  Mode mode_{.name = "disasters",
             .run =
                 [this](const Trial& trial) {
                   clock_ += seconds_per_run_;
                   return Outcome{
                       .broken = trial.seed == broken_seed_ ? "no leader" : "",
                       .counters = {{"rounds", 10}, {"excused", excused_of_ten_}, {"rare", trial.seed == rare_seed_}}};
                 },
             .excuses = {{"excused", 20}},
             .twice_one_in = 1000};
};

TEST_F(SeedRules, SeedsRunUpwardsUntilTheTimeIsUsed) {
  seconds_per_run_ = 0.5;
  rare_seed_ = 500;
  EXPECT_THAT(Seeds({.first = {.seed = 500}, .seconds = 20}),  // the first one runs twice
              AllOf(HasSubstr("seeds 500 to 538 in 20.0 CPU-seconds: 1.95 seeds for"),
                    HasSubstr("39 passed, 0 failed\nexit 0")));
}

TEST_F(SeedRules, TheVerdictOnCountersIsTheSameOnSlowAndFastMachines) {
  for (const double seconds : {100.0, 0.001}) {
    seconds_per_run_ = seconds;
    rare_seed_ = kCoverageSeedsMax;
    EXPECT_THAT(Seeds({.seconds = 5}), HasSubstr("0 failed\nexit 0"));
    rare_seed_ = 0;
    EXPECT_THAT(Seeds({.seconds = 5}), AllOf(HasSubstr("rare=0(!)"), HasSubstr("1 failed\nexit 1")));
  }
}

TEST_F(SeedRules, ARunWithoutCoverageEndsInTimeAndSaysSo) {
  rare_seed_ = 0;
  EXPECT_THAT(Seeds({.seconds = 15, .needs_coverage = false}),
              AllOf(HasSubstr("coverage is not judged"), HasSubstr("14 passed, 0 failed\nexit 0")));
}

TEST_F(SeedRules, ExcusingTooMuchFailsUnlessChanceExplainsIt) {
  excused_of_ten_ = 2;
  EXPECT_THAT(Seeds({.seeds = 1000}), AllOf(HasSubstr("excused: 20.0% of 10000 rounds"), HasSubstr("exit 0")));
  excused_of_ten_ = 3;
  EXPECT_THAT(Seeds({.seeds = 1000}), AllOf(HasSubstr("TOO MANY"), HasSubstr("exit 1")));
  EXPECT_THAT(Seeds({.seeds = 10}), HasSubstr("exit 0"));
  excused_of_ten_ = 10;
  EXPECT_THAT(Seeds({.seeds = 10}), AllOf(HasSubstr("TOO MANY"), HasSubstr("exit 1")));
  EXPECT_THAT(Seeds({.seeds = 1}), HasSubstr("exit 0")) << "a replay";
}

TEST_F(SeedRules, JobsAddUpTheirCountersAndPrintReplayLines) {
  broken_seed_ = 4;
  EXPECT_THAT(
      Command({"--seeds", "11", "--jobs", "3", "--mutant", "vote_twice"}),
      AllOf(HasSubstr("rounds=110 excused=11 rare=1"), HasSubstr("replay: sim --mutant vote_twice --seed 4 --seeds 1"),
            HasSubstr("10 passed, 1 failed\nexit 1")));
}

TEST_F(SeedRules, ACrashPrintsItsReplayLine) {
  mode_.run = [](const Trial& trial) {
    CHECK_NE(trial.seed, 5U);
    return Outcome();
  };
  EXPECT_THAT(Command({"--seeds", "6", "--jobs", "2"}),
              AllOf(HasSubstr("replay: sim --seed 5 --seeds 1"), HasSubstr("exit 1")));
}

TEST_F(SeedRules, TheListHasOneNameOnEachLine) {
  EXPECT_EQ(Command({"--canaries", "--list"}), "restored_ignores_removal\nformer_cluster_believed\nexit 0");
}

TEST_F(SeedRules, AWrongCommandLineRunsNothing) {
  for (const std::vector<std::string>& arguments :
       std::vector<std::vector<std::string>>{{"--seconds"},
                                             {"--seeds", "many"},
                                             {"--seeds", "0"},
                                             {"--seconds", "1", "--jobs", "2"},
                                             {"--seconds", "1", "--seeds", "2"},
                                             {"--list"},
                                             {"--mutant", "none"},
                                             {"--canaries", "--mutant", "vote_twice"},
                                             {"--quick"}})
    EXPECT_EQ(Command(arguments), "exit 1") << arguments.front();
}

}  // namespace
}  // namespace regent::sim
