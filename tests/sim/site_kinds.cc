#include "tests/sim/site_kinds.h"

#include <algorithm>
#include <string>

#include "tests/sim/archive_run.h"
#include "tests/sim/canaries.h"
#include "tests/sim/counters.h"
#include "tests/sim/forwarding_run.h"
#include "tests/sim/half_broken_run.h"
#include "tests/sim/move_run.h"
#include "tests/sim/pair_run.h"
#include "tests/sim/repair_run.h"
#include "tests/sim/seeds.h"
#include "tests/sim/site_run.h"
#include "tests/sim/spare_run.h"
#include "tests/sim/untidy_run.h"

namespace regent::sim {
namespace {

CounterFields RepairFields(RepairCounters& c) {
  return {{"damaged-stores", &c.damaged_stores},
          {"copies", &c.copies},
          {"damaged-logs", &c.damaged_logs},
          {"lost-disks", &c.lost_disks},
          {"new-ids", &c.new_ids},
          {"rollbacks", &c.rollbacks},
          {"losses", &c.losses},
          {"differences", &c.differences},
          {"ties", &c.ties},
          {"full-disks", &c.full_disks},
          {"alarms", &c.alarms},
          {"network-faults", &c.network_faults},
          {"namesakes", &c.namesakes},
          {"clones-refused", &c.clones_refused},
          {"permitted", &c.permitted},
          {"denied", &c.denied},
          {"writes", &c.writes}};
}

int RepairMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
               uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunRepairs(one, planted).broken; });
  }
  const SeedRuns<RepairResult> runs{
      .run = [&](uint64_t one) { return RunRepairs(one, mutants); },
      .fields = RepairFields,
      .vacuous = [](const RepairCounters& counters) { return std::string(counters.writes == 0 ? "no writes" : ""); },
      .replay = "sim_cluster --repairs"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields UntidyFields(UntidyCounters& c) {
  return {{"late-mounts", &c.late_mounts},
          {"hidden-repairs", &c.hidden_repairs},
          {"cleaned-running", &c.cleaned_running},
          {"cleaned-stopped", &c.cleaned_stopped},
          {"recoveries", &c.recoveries},
          {"recoveries-without-log", &c.recoveries_without_log},
          {"interrupted-recoveries", &c.interrupted_recoveries},
          {"writes", &c.writes}};
}

int UntidyMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
               uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunUntidy(one, planted).broken; });
  }
  const SeedRuns<UntidyResult> runs{
      .run = [&](uint64_t one) { return RunUntidy(one, mutants); },
      .fields = UntidyFields,
      .vacuous = [](const UntidyCounters& counters) { return std::string(counters.writes == 0 ? "no writes" : ""); },
      .replay = "sim_cluster --untidy"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields SpareFields(SpareCounters& c) {
  return {{"copies-made", &c.copies_made},
          {"copies-dropped", &c.copies_dropped},
          {"deaths", &c.deaths},
          {"reboots", &c.reboots},
          {"cuts", &c.cuts},
          {"settings", &c.settings},
          {"peaks", &c.peaks},
          {"strains", &c.strains},
          {"small-disks", &c.small_disks},
          {"writes", &c.writes}};
}

int SpareMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
              uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunSpares(one, planted).broken; });
  }
  const SeedRuns<SpareResult> runs{
      .run = [&](uint64_t one) { return RunSpares(one, mutants); },
      .fields = SpareFields,
      .vacuous = [](const SpareCounters& counters) { return std::string(counters.writes == 0 ? "no writes" : ""); },
      .replay = "sim_cluster --spares"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields ForwardingFields(ForwardingCounters& c) {
  return {{"own", &c.clients.own},
          {"through-spares", &c.clients.through_spares},
          {"without-data", &c.clients.without_data},
          {"by-detour", &c.clients.by_detour},
          {"events", &c.clients.events},
          {"resumed", &c.clients.resumed},
          {"renewals", &c.clients.renewals},
          {"locks", &c.clients.locks},
          {"denied", &c.clients.denied},
          {"cancelled", &c.clients.cancelled},
          {"hiccups", &c.hiccups},
          {"hangs", &c.hangs},
          {"power-losses", &c.power_losses},
          {"kills", &c.kills},
          {"cuts", &c.cuts},
          {"promotions", &c.promotions}};
}

int ForwardingMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
                   uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunForwarding(one, planted).broken; });
  }
  const SeedRuns<ForwardingResult> runs{
      .run = [&](uint64_t one) { return RunForwarding(one, mutants); },
      .fields = ForwardingFields,
      .vacuous =
          [](const ForwardingCounters& c) { return std::string(c.clients.through_spares == 0 ? "no calls" : ""); },
      .replay = "sim_cluster --forwarding"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields HalfBrokenFields(HalfBrokenCounters& c) {
  return {{"slow", &c.slow},
          {"stutters", &c.stutters},
          {"hangs", &c.hangs},
          {"hung-reads", &c.hung_reads},
          {"small-links", &c.small_links},
          {"all-slow", &c.all_slow},
          {"served", &c.served},
          {"not-ready", &c.not_ready},
          {"power-losses", &c.power_losses}};
}

int HalfBrokenMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
                   uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunHalfBroken(one, planted).broken; });
  }
  const SeedRuns<HalfBrokenResult> runs{
      .run = [&](uint64_t one) { return RunHalfBroken(one, mutants); },
      .fields = HalfBrokenFields,
      .vacuous = [](const HalfBrokenCounters& c) { return std::string(c.served + c.all_slow == 0 ? "no puts" : ""); },
      .replay = "sim_cluster --half-broken"};
  return runs.Run(seed, seeds, jobs);
}

template <SiteShape kShape>
CounterFields SiteFields(SiteCounters& c) {
  CounterFields fields = {{"healed", &c.healed},         {"mended", &c.mended},
                          {"losses", &c.losses},         {"splits", &c.splits},
                          {"archives", &c.archives},     {"writes", &c.clients.writes},
                          {"reads", &c.clients.reads},   {"permitted", &c.clients.permitted},
                          {"denied", &c.clients.denied}, {"virtual-seconds", &c.virtual_seconds}};
  if (kShape == SiteShape::kLarge)  // both need a third machine
    fields.insert(fields.end(), {{"handicaps", &c.handicaps}, {"through-spares", &c.clients.through_spares}});
  for (size_t kind = 0; kind < c.faults.size(); ++kind) fields.emplace_back(SiteFaults::NameOf(kind), &c.faults[kind]);
  return fields;
}

template <SiteShape kShape>
int SiteMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
             uint64_t jobs) {
  if (!canaries.empty() && kShape == SiteShape::kPair) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunSite(kShape, one, planted).broken; });
  }
  if (!canaries.empty()) {
    return RunCanaries(canaries, 1, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunSiteCanary(one, planted); });
  }
  const SeedRuns<SiteResult> runs{
      .run = [&](uint64_t one) { return RunSite(kShape, one, mutants); },
      .fields = SiteFields<kShape>,
      .vacuous = [](const SiteCounters& c) { return std::string(c.clients.writes == 0 ? "no writes" : ""); },
      .replay = kShape == SiteShape::kPair ? "sim_cluster --pair-site" : "sim_cluster --site"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields PairFields(PairCounters& c) {
  CounterFields fields = {{"writes", &c.writes}, {"requests", &c.requests}};
  for (size_t kind = 0; kind < c.faults.size(); ++kind)
    fields.emplace_back(PairCounters::NameOf(kind), &c.faults[kind]);
  return fields;
}

int PairMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
             uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunPair(one, planted).broken; });
  }
  const SeedRuns<PairResult> runs{
      .run = [&](uint64_t one) { return RunPair(one, mutants); },
      .fields = PairFields,
      .vacuous = [](const PairCounters& c) { return std::string(c.requests == 0 ? "no requests to the bucket" : ""); },
      .replay = "sim_cluster --pair"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields ArchiveFields(ArchiveCounters& c) {
  CounterFields fields = {{"requests", &c.bucket.requests},
                          {"puts", &c.bucket.puts},
                          {"deletes", &c.bucket.deletes},
                          {"listed", &c.bucket.listed},
                          {"failures", &c.bucket.failures},
                          {"hangs", &c.bucket.hangs},
                          {"late-effects", &c.bucket.late_effects},
                          {"refusals", &c.bucket.refusals},
                          {"bases", &c.checks.bases},
                          {"split-logs", &c.checks.split_logs},
                          {"repeated-puts", &c.checks.repeated_puts},
                          {"holes", &c.checks.holes},
                          {"incidents", &c.checks.incidents},
                          {"verifications", &c.checks.verifications},
                          {"by-revision", &c.checks.by_revision},
                          {"by-time", &c.checks.by_time},
                          {"refused-restores", &c.checks.refused_restores},
                          {"with-leases", &c.checks.with_leases},
                          {"with-users", &c.checks.with_users},
                          {"branches", &c.checks.branches},
                          {"undos", &c.undo.done},
                          {"undos-through-spares", &c.undo.through_spares},
                          {"restarted-undos", &c.undo.restarted},
                          {"site-faults", &c.site_faults},
                          {"orders", &c.orders},
                          {"refused-starts", &c.refused_starts},
                          {"parted-clones", &c.parted_clones},
                          {"full-spools", &c.full_spools},
                          {"snapshots", &c.snapshots},
                          {"marks", &c.marks},
                          {"compactions", &c.compactions},
                          {"undisturbed-writes", &c.undisturbed_writes},
                          {"virtual-seconds", &c.virtual_seconds}};
  for (size_t kind = 0; kind < c.faults.size(); ++kind)
    fields.emplace_back(ArchiveFaults::NameOf(kind), &c.faults[kind]);
  return fields;
}

int ArchiveMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
                uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunArchive(one, planted).broken; });
  }
  const SeedRuns<ArchiveResult> runs{
      .run = [&](uint64_t one) { return RunArchive(one, mutants); },
      .fields = ArchiveFields,
      .vacuous = [](const ArchiveCounters& c) { return std::string(c.checks.bases == 0 ? "no base" : ""); },
      .replay = "sim_cluster --archive"};
  return runs.Run(seed, seeds, jobs);
}

CounterFields KineMoveFields(MoveCounters& c) {
  return {{"writes", &c.clients.writes},
          {"direct", &c.clients.direct},
          {"reads", &c.clients.reads},
          {"events", &c.clients.events},
          {"compactions", &c.clients.compactions},
          {"site-faults", &c.site_faults},
          {"source-faults", &c.source_faults},
          {"switches", &c.switches},
          {"abandoned", &c.abandoned},
          {"second-copies", &c.second_copies},
          {"finished", &c.finished},
          {"older-restores", &c.older_restores},
          {"equal-hashes", &c.equal_hashes},
          {"compared-reads", &c.compared_reads},
          {"losses-survived", &c.losses_survived},
          {"ended-by-loss", &c.ended_by_loss},
          {"virtual-seconds", &c.virtual_seconds}};
}

CounterFields EtcdMoveFields(MoveCounters& c) {
  CounterFields fields = KineMoveFields(c);
  fields.insert(fields.end(), {{"fenced", &c.clients.fenced},
                               {"renewals", &c.clients.renewals},
                               {"denied", &c.clients.denied},
                               {"late-alarms", &c.late_alarms},
                               {"refused-for-lock", &c.refused_for_lock},
                               {"rivals", &c.rivals},
                               {"restores-apart", &c.restores_apart},
                               {"returns", &c.returns},
                               {"cancels", &c.cancels}});
  return fields;
}

template <SourceKind kSource>
int MoveMain(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
             uint64_t jobs) {
  if (!canaries.empty()) {
    return RunCanaries(canaries, seed, kCanarySeeds,
                       [](const Mutants& planted, uint64_t one) { return RunMove(kSource, one, planted).broken; });
  }
  const SeedRuns<MoveResult> runs{
      .run = [&](uint64_t one) { return RunMove(kSource, one, mutants); },
      .fields = kSource == SourceKind::kKine ? KineMoveFields : EtcdMoveFields,
      .vacuous = [](const MoveCounters& c) { return std::string(c.clients.direct == 0 ? "no writes" : ""); },
      .replay = kSource == SourceKind::kKine ? "sim_cluster --kine" : "sim_cluster --move"};
  return runs.Run(seed, seeds, jobs);
}

constexpr SiteKind kSiteKinds[] = {{"--repairs", RepairMain, RepairMutantNames},
                                   {"--untidy", UntidyMain, UntidyMutantNames},
                                   {"--spares", SpareMain, SpareMutantNames},
                                   {"--forwarding", ForwardingMain, ForwardingMutantNames},
                                   {"--half-broken", HalfBrokenMain, HalfBrokenMutantNames},
                                   {"--site", SiteMain<SiteShape::kLarge>, SiteMutantNames},
                                   {"--pair", PairMain, PairMutantNames},
                                   {"--pair-site", SiteMain<SiteShape::kPair>, PairSiteMutantNames},
                                   {"--archive", ArchiveMain, ArchiveMutantNames},
                                   {"--move", MoveMain<SourceKind::kEtcd>, MoveMutantNames},
                                   {"--kine", MoveMain<SourceKind::kKine>, KineMutantNames}};

}  // namespace

const SiteKind* FindSiteKind(std::string_view flag) {
  const SiteKind* const found = std::ranges::find(kSiteKinds, flag, &SiteKind::flag);
  return found == std::end(kSiteKinds) ? nullptr : found;
}

}  // namespace regent::sim
