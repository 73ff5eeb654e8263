// sim_cluster --seeds N --ops N --seed S      runs N seeds, starting with seed S: clusters of 1, 3, 5 and 7 with faults
// sim_cluster --jobs N ...                    divides the seeds among N processes
// sim_cluster --trace N ...                   prints the last N messages and faults of each failed seed
// sim_cluster --mutant NAME ...               the same with a mutant (a bug planted for tests); the run must fail
// sim_cluster --canaries [--mutant NAME]      checks that some seed finds each mutant, or the named one
// sim_cluster --disasters ...                 restores and forced clusters instead of these faults (disaster_run.h)
// sim_cluster --repairs ...                   faults that a cluster heals by itself (repair_run.h)
// sim_cluster --untidy ...                    late mounts, lost segments, and an operator who follows advice (untidy_run.h)
// sim_cluster --spares ...                    more machines than copies (spare_run.h)
// sim_cluster --forwarding ...                clients on every node, while one machine after the other fails (forwarding_run.h)
// sim_cluster --half-broken ...               slow and hung loops, and links that lose large messages (half_broken_run.h)
// sim_cluster --verbose ...                   prints the log lines of --disasters and of all kinds after it
// sim_cluster --site ...                      a random mix of all faults and of an operator's commands (site_run.h)
// sim_cluster --pair ...                      two machines with a witness, one fault after the other (pair_run.h)
// sim_cluster --pair-site ...                 --site for such a cluster, with faults of the bucket
// sim_cluster --archive ...                   a site with an archive, and faults of its bucket and clocks (archive_run.h)
// sim_cluster --move ...                      a live move from etcd, with faults at each step (move_run.h)
// sim_cluster --kine ...                      the same from kine
//
// The last line is "sim: N passed, N failed". A failure prints the command that replays it.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "glog/logging.h"
#include "tests/sim/canaries.h"
#include "tests/sim/cluster_run.h"
#include "tests/sim/counters.h"
#include "tests/sim/disaster_run.h"
#include "tests/sim/narrator.h"
#include "tests/sim/seeds.h"
#include "tests/sim/site_kinds.h"

namespace regent::sim {
namespace {

CounterFields Fields(ClusterCounters& c) {
  const auto injected = [&c](Fault fault) -> uint64_t& { return c.injected[static_cast<size_t>(fault)]; };
  return ClientFields(c.work, c.watch,
                      {{"messages", &c.network.sent},
                       {"lost", &c.network.lost},
                       {"repeated", &c.network.repeated},
                       {"cut-off", &c.network.cut_off},
                       {"faults", &c.faults},
                       {"power-losses", &injected(Fault::kPowerLoss)},
                       {"all-power-losses", &injected(Fault::kAllPowerLoss)},
                       {"clean-stops", &c.clean_stops},
                       {"broken-disks", &c.broken_disks},
                       {"slow-disks", &injected(Fault::kSlowDisk)},
                       {"slow-applies", &injected(Fault::kSlowApply)},
                       {"renewals-beside-slow-apply", &c.slow_applies.renewals},
                       {"renewals-after-revocation", &c.slow_applies.renewals_of_revoked},
                       {"pauses", &injected(Fault::kPause)},
                       {"partitions", &injected(Fault::kPartition)},
                       {"one-way-cuts", &injected(Fault::kOneWay)},
                       {"paused-and-cut-off", &injected(Fault::kPausedAndCutOff)},
                       {"storms", &injected(Fault::kStorm)},
                       {"messages-checked", &c.messages_checked},
                       {"hashes", &c.hashes},
                       {"refused", &c.network.refused},
                       {"members-added", &c.membership.adds},
                       {"promotions", &c.membership.promotions},
                       {"promotions-refused", &c.membership.promotions_refused},
                       {"members-removed", &c.membership.removals},
                       {"changes-failed", &c.membership.changes_failed},
                       {"disks-lost", &c.membership.disks_lost},
                       {"join-tokens", &c.membership.joins.tokens},
                       {"joined", &c.membership.joins.joined},
                       {"joins-refused", &c.membership.joins.refused},
                       {"copies-refused", &c.membership.joins.copies_refused},
                       {"names-taken-over", &c.membership.joins.names_taken_over},
                       {"statuses", &c.healing.statuses},
                       {"highly-available", &c.healing.highly_available},
                       {"voter-changes", &c.healing.voter_changes},
                       {"lost-voters-replaced", &c.healing.lost_voters_replaced},
                       {"drains", &c.healing.drains},
                       {"second-lives", &c.second_lives},
                       {"recoveries", &c.recoveries},
                       {"left-behind", &c.left_behind},
                       {"false-alarms", &injected(Fault::kFalseAlarm)},
                       {"leader-moves", &c.leader_moves},
                       {"terms", &c.terms},
                       {"snapshots", &c.snapshots},
                       {"entries", &c.entries},
                       {"virtual-seconds", &c.virtual_seconds}});
}

CounterFields DisasterFields(DisasterCounters& c) {
  return {{"restores", &c.restores},
          {"repeated-restores", &c.repeated_restores},
          {"lone-restores", &c.lone_restores},
          {"incomplete-restores", &c.incomplete_restores},
          {"forced", &c.forced},
          {"with-old-data", &c.with_old_data},
          {"with-other-backup", &c.with_other_backup},
          {"empty-joined", &c.empty_joined},
          {"starts-refused", &c.starts_refused},
          {"writes", &c.writes}};
}

int DisasterMain(bool canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds, uint64_t jobs) {
  if (canaries) {
    return RunCanaries(DisasterMutantNames(), seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunDisasters(one, planted).broken; });
  }
  const SeedRuns<DisasterResult> runs{
      .run = [&](uint64_t one) { return RunDisasters(one, mutants); },
      .fields = DisasterFields,
      .vacuous = [](const DisasterCounters& counters) { return std::string(counters.writes == 0 ? "no writes" : ""); },
      .replay = "sim_cluster --disasters"};
  return runs.Run(seed, seeds, jobs);
}

int ClusterMain(const ClusterRunOptions& options, uint64_t seeds, uint64_t jobs) {
  const SeedRuns<ClusterResult> runs{
      .run =
          [&](uint64_t one) {
            ClusterRunOptions of_seed = options;
            of_seed.seed = one;
            ClusterResult result = RunCluster(of_seed);
            if (!result.broken.empty()) {
              for (const std::string& line : result.trace) std::printf("%s\n", line.c_str());
            }
            return result;
          },
      .fields = Fields,
      .vacuous =
          [](const ClusterCounters& counters) {
            const bool tested = counters.faults >= 5 && counters.virtual_seconds >= 60;
            return std::string(tested ? "" : "fewer than five faults or sixty seconds of virtual time");
          },
      .replay = "sim_cluster --ops " + std::to_string(options.operations),
      .twice_one_in = 100};
  return runs.Run(options.seed, seeds, jobs);
}

int Main(int argc, char** argv) {
  FLAGS_logtostderr = true;
  FLAGS_minloglevel = google::FATAL;  // broken disks and removed members are expected
  uint64_t seeds = 100, operations = 1500, seed = 1, jobs = 1;
  size_t trace_lines = 0;
  bool canaries = false, quick = false, disasters = false;
  const SiteKind* kind = nullptr;
  Mutants mutants;
  std::vector<std::string_view> planted_names;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    const auto number = [&] { return i + 1 < argc ? std::strtoull(argv[++i], nullptr, 10) : 0; };
    if (argument == "--seeds") {
      seeds = number();
    } else if (argument == "--ops") {
      operations = number();
    } else if (argument == "--seed") {
      seed = number();
    } else if (argument == "--jobs") {
      jobs = std::max<uint64_t>(1, number());
    } else if (argument == "--trace") {
      trace_lines = number();
    } else if (argument == "--canaries") {
      canaries = true;
    } else if (argument == "--quick") {
      quick = true;
    } else if (argument == "--disasters") {
      disasters = true;
    } else if (const SiteKind* const named = FindSiteKind(argument)) {
      kind = named;
    } else if (argument == "--verbose") {
      Narrator::Enable();
    } else if (argument == "--mutant" && i + 1 < argc && Plant(argv[i + 1], &mutants)) {
      planted_names.push_back(argv[++i]);
    } else {
      std::fprintf(stderr,
                   "usage: sim_cluster [--seeds N] [--ops N] [--seed S] [--jobs N] [--trace N] [--mutant NAME] "
                   "[--verbose] [--canaries [--quick]] [--disasters] [--repairs] [--spares] [--site] [--archive] "
                   "[--move] [--kine] [--forwarding] [--half-broken] [--pair] [--pair-site] [--untidy]\n");
      return EXIT_FAILURE;
    }
  }
  if (disasters) return DisasterMain(canaries, mutants, seed, seeds, jobs);
  if (kind != nullptr) {
    if (planted_names.empty()) planted_names = kind->mutants();
    if (!canaries) planted_names.clear();
    return kind->run(planted_names, mutants, seed, seeds, jobs);
  }
  if (canaries) {
    if (planted_names.empty()) planted_names = ClusterMutantNames();
    // It needs more seeds than all others together, and the unit tests of Raft find it, too.
    if (quick) std::erase(planted_names, "persisted_without_term_check");
    return RunCanaries(planted_names, seed, kCanarySeeds, [&](const Mutants& planted, uint64_t one) {
      return RunCluster({.seed = one, .operations = operations, .mutants = planted}).broken;
    });
  }
  return ClusterMain({.seed = seed, .operations = operations, .trace_lines = trace_lines, .mutants = mutants}, seeds,
                     jobs);
}

}  // namespace
}  // namespace regent::sim

int main(int argc, char** argv) { return regent::sim::Main(argc, argv); }
