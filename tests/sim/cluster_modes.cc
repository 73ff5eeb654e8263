#include "tests/sim/cluster_modes.h"

#include <cstdio>
#include <string>

#include "tests/sim/archive_run.h"
#include "tests/sim/cluster_run.h"
#include "tests/sim/counters.h"
#include "tests/sim/disaster_run.h"
#include "tests/sim/forwarding_run.h"
#include "tests/sim/founding_run.h"
#include "tests/sim/half_broken_run.h"
#include "tests/sim/move_run.h"
#include "tests/sim/pair_run.h"
#include "tests/sim/repair_run.h"
#include "tests/sim/revision_run.h"
#include "tests/sim/site_run.h"
#include "tests/sim/spare_run.h"
#include "tests/sim/untidy_run.h"

namespace regent::sim {
namespace {

Outcome ClusterOutcome(const Trial& trial) {
  const ClusterResult result = RunCluster(
      {.seed = trial.seed, .operations = trial.operations, .trace_lines = trial.trace_lines, .mutants = trial.mutants});
  if (!result.broken.empty()) {
    for (const std::string& line : result.trace) std::puts(line.c_str());
  }
  const ClusterCounters& c = result.counters;
  const auto injected = [&c](Fault fault) { return c.injected[static_cast<size_t>(fault)]; };
  const Counters more = {{"messages", c.network.sent},
                         {"lost", c.network.lost},
                         {"repeated", c.network.repeated},
                         {"cut-off", c.network.cut_off},
                         {"faults", c.faults},
                         {"power-losses", injected(Fault::kPowerLoss)},
                         {"all-power-losses", injected(Fault::kAllPowerLoss)},
                         {"clean-stops", c.clean_stops},
                         {"broken-disks", c.broken_disks},
                         {"slow-disks", injected(Fault::kSlowDisk)},
                         {"slow-applies", injected(Fault::kSlowApply)},
                         {"renewals-beside-slow-apply", c.slow_applies.renewals},
                         {"renewals-after-revocation", c.slow_applies.renewals_of_revoked},
                         {"pauses", injected(Fault::kPause)},
                         {"partitions", injected(Fault::kPartition)},
                         {"one-way-cuts", injected(Fault::kOneWay)},
                         {"paused-and-cut-off", injected(Fault::kPausedAndCutOff)},
                         {"storms", injected(Fault::kStorm)},
                         {"messages-checked", c.messages_checked},
                         {"hashes", c.hashes},
                         {"refused", c.network.refused},
                         {"members-added", c.membership.adds},
                         {"promotions", c.membership.promotions},
                         {"promotions-refused", c.membership.promotions_refused},
                         {"members-removed", c.membership.removals},
                         {"changes-failed", c.membership.changes_failed},
                         {"disks-lost", c.membership.disks_lost},
                         {"join-tokens", c.membership.joins.tokens},
                         {"joined", c.membership.joins.joined},
                         {"joins-refused", c.membership.joins.refused},
                         {"copies-refused", c.membership.joins.copies_refused},
                         {"names-taken-over", c.membership.joins.names_taken_over},
                         {"statuses", c.healing.statuses},
                         {"highly-available", c.healing.highly_available},
                         {"voter-changes", c.healing.voter_changes},
                         {"lost-voters-replaced", c.healing.lost_voters_replaced},
                         {"drains", c.healing.drains},
                         {"second-lives", c.second_lives},
                         {"recoveries", c.recoveries},
                         {"left-behind", c.left_behind},
                         {"false-alarms", injected(Fault::kFalseAlarm)},
                         {"leader-moves", c.leader_moves},
                         {"terms", c.terms},
                         {"snapshots", c.snapshots},
                         {"entries", c.entries},
                         {"virtual-seconds", c.virtual_seconds}};
  const bool is_valid = c.faults >= 5 && c.virtual_seconds >= 60;
  return {result.broken, result.trace_hash, ClientCounters(c.work, c.watch, more),
          is_valid ? "" : "fewer than five faults or sixty seconds of virtual time"};
}

Outcome DisasterOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunDisasters(trial.seed, trial.mutants);
  const Counters all = {{"restores", c.restores},
                        {"repeated-restores", c.repeated_restores},
                        {"lone-restores", c.lone_restores},
                        {"incomplete-restores", c.incomplete_restores},
                        {"forced", c.forced},
                        {"with-old-data", c.with_old_data},
                        {"with-other-backup", c.with_other_backup},
                        {"empty-joined", c.empty_joined},
                        {"starts-refused", c.starts_refused},
                        {"writes", c.writes}};
  return {broken, hash, all, c.writes == 0 ? "no writes" : ""};
}

Outcome RepairOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunRepairs(trial.seed, trial.mutants);
  const Counters all = {{"rounds", c.rounds},
                        {"damaged-stores", c.damaged_stores},
                        {"copies", c.copies},
                        {"damaged-logs", c.damaged_logs},
                        {"lost-disks", c.lost_disks},
                        {"new-ids", c.new_ids},
                        {"rollbacks", c.rollbacks},
                        {"losses", c.losses},
                        {"differences", c.differences},
                        {"ties", c.ties},
                        {"full-disks", c.full_disks},
                        {"alarms", c.alarms},
                        {"network-faults", c.network_faults},
                        {"namesakes", c.namesakes},
                        {"clones-refused", c.clones_refused},
                        {"permitted", c.permitted},
                        {"denied", c.denied},
                        {"writes", c.writes}};
  return {broken, hash, all, c.writes == 0 ? "no writes" : ""};
}

Outcome UntidyOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunUntidy(trial.seed, trial.mutants);
  const Counters all = {{"rounds", c.rounds},
                        {"excused-rounds", c.excused_rounds},
                        {"late-mounts", c.late_mounts},
                        {"hidden-repairs", c.hidden_repairs},
                        {"cleaned-running", c.cleaned_running},
                        {"cleaned-stopped", c.cleaned_stopped},
                        {"recoveries", c.recoveries},
                        {"recoveries-without-log", c.recoveries_without_log},
                        {"interrupted-recoveries", c.interrupted_recoveries},
                        {"writes", c.writes}};
  return {broken, hash, all, c.writes == 0 ? "no writes" : ""};
}

Outcome RevisionOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunRevisions(trial.seed, trial.mutants);
  const Counters all = {{"restores", c.restores},
                        {"repeated-restores", c.repeated_restores},
                        {"restores-after-recovery", c.restores_after_recovery},
                        {"wrong-clocks", c.wrong_clocks},
                        {"recoveries", c.recoveries},
                        {"second-recoveries", c.second_recoveries},
                        {"writes", c.writes}};
  return {broken, hash, all, c.writes == 0 ? "no writes" : ""};
}

Outcome FoundingOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunFounding(trial.seed, trial.mutants);
  const Counters all = {{"rounds", 1},
                        {"clusters", c.clusters},
                        {"further-clusters", c.further_clusters},
                        {"power-losses", c.power_losses},
                        {"late-mounts", c.late_mounts},
                        {"reinstalls", c.reinstalls},
                        {"stuck-sites", c.stuck_sites},
                        {"writes", c.writes}};
  return {broken, hash, all, c.writes == 0 ? "no writes" : ""};
}

Outcome SpareOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunSpares(trial.seed, trial.mutants);
  const Counters all = {{"copies-made", c.copies_made},
                        {"copies-dropped", c.copies_dropped},
                        {"deaths", c.deaths},
                        {"reboots", c.reboots},
                        {"cuts", c.cuts},
                        {"settings", c.settings},
                        {"peaks", c.peaks},
                        {"strains", c.strains},
                        {"small-disks", c.small_disks},
                        {"writes", c.writes}};
  return {broken, hash, all, c.writes == 0 ? "no writes" : ""};
}

Outcome ForwardingOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunForwarding(trial.seed, trial.mutants);
  const Counters all = {{"own", c.clients.own},
                        {"through-spares", c.clients.through_spares},
                        {"without-data", c.clients.without_data},
                        {"by-detour", c.clients.by_detour},
                        {"events", c.clients.events},
                        {"resumed", c.clients.resumed},
                        {"renewals", c.clients.renewals},
                        {"locks", c.clients.locks},
                        {"denied", c.clients.denied},
                        {"cancelled", c.clients.cancelled},
                        {"hiccups", c.hiccups},
                        {"hangs", c.hangs},
                        {"power-losses", c.power_losses},
                        {"kills", c.kills},
                        {"cuts", c.cuts},
                        {"promotions", c.promotions}};
  return {broken, hash, all, c.clients.through_spares == 0 ? "no calls" : ""};
}

Outcome HalfBrokenOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunHalfBroken(trial.seed, trial.mutants);
  const Counters all = {{"slow", c.slow},
                        {"stutters", c.stutters},
                        {"hangs", c.hangs},
                        {"hung-reads", c.hung_reads},
                        {"small-links", c.small_links},
                        {"all-slow", c.all_slow},
                        {"served", c.served},
                        {"not-ready", c.not_ready},
                        {"power-losses", c.power_losses}};
  return {broken, hash, all, c.served + c.all_slow == 0 ? "no puts" : ""};
}

template <SiteShape kShape>
Outcome SiteOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunSite(kShape, trial.seed, trial.mutants);
  Counters all = {{"rounds", c.rounds},         {"excused-rounds", c.excused_rounds},
                  {"healed", c.healed},         {"mended", c.mended},
                  {"losses", c.losses},         {"splits", c.splits},
                  {"archives", c.archives},     {"writes", c.clients.writes},
                  {"reads", c.clients.reads},   {"permitted", c.clients.permitted},
                  {"denied", c.clients.denied}, {"virtual-seconds", c.virtual_seconds}};
  if (kShape == SiteShape::kLarge)  // both need a third machine
    all.insert(all.end(), {{"handicaps", c.handicaps}, {"through-spares", c.clients.through_spares}});
  for (size_t kind = 0; kind < c.faults.size(); ++kind) all.emplace_back(SiteFaults::NameOf(kind), c.faults[kind]);
  return {broken, hash, all, c.clients.writes == 0 ? "no writes" : ""};
}

Outcome PairOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunPair(trial.seed, trial.mutants);
  Counters all = {{"rounds", c.rounds},     {"excused-rounds", c.excused_rounds},
                  {"writes", c.writes},     {"requests", c.requests},
                  {"timeouts", c.timeouts}, {"limited-writes", c.limited_writes}};
  for (size_t kind = 0; kind < c.faults.size(); ++kind) all.emplace_back(PairCounters::NameOf(kind), c.faults[kind]);
  return {broken, hash, all, c.requests == 0 ? "no requests to the bucket" : ""};
}

Outcome ArchiveOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunArchive(trial.seed, trial.mutants);
  Counters all = {{"rounds", c.rounds},
                  {"excused-rounds", c.excused_rounds},
                  {"requests", c.bucket.requests},
                  {"puts", c.bucket.puts},
                  {"deletes", c.bucket.deletes},
                  {"listed", c.bucket.listed},
                  {"failures", c.bucket.failures},
                  {"hangs", c.bucket.hangs},
                  {"late-effects", c.bucket.late_effects},
                  {"refusals", c.bucket.refusals},
                  {"bases", c.checks.bases},
                  {"split-logs", c.checks.split_logs},
                  {"repeated-puts", c.checks.repeated_puts},
                  {"holes", c.checks.holes},
                  {"incidents", c.checks.incidents},
                  {"verifications", c.checks.verifications},
                  {"by-revision", c.checks.by_revision},
                  {"by-time", c.checks.by_time},
                  {"refused-restores", c.checks.refused_restores},
                  {"with-leases", c.checks.with_leases},
                  {"with-users", c.checks.with_users},
                  {"branches", c.checks.branches},
                  {"undos", c.undo.done},
                  {"undos-through-spares", c.undo.through_spares},
                  {"restarted-undos", c.undo.restarted},
                  {"site-faults", c.site_faults},
                  {"orders", c.orders},
                  {"mixed-starts", c.mixed_starts},
                  {"parted-clones", c.parted_clones},
                  {"full-spools", c.full_spools},
                  {"snapshots", c.snapshots},
                  {"marks", c.restore_points},
                  {"compactions", c.compactions},
                  {"undisturbed-writes", c.undisturbed_writes},
                  {"virtual-seconds", c.virtual_seconds}};
  for (size_t kind = 0; kind < c.faults.size(); ++kind) all.emplace_back(ArchiveFaults::NameOf(kind), c.faults[kind]);
  return {broken, hash, all, c.checks.bases == 0 ? "no base" : ""};
}

template <SourceKind kSource>
Outcome MoveOutcome(const Trial& trial) {
  const auto [broken, hash, c] = RunMove(kSource, trial.seed, trial.mutants);
  Counters all = {{"rounds", c.rounds},
                  {"excused-rounds", c.losses_survived + c.ended_by_loss},
                  {"writes", c.clients.writes},
                  {"direct", c.clients.direct},
                  {"reads", c.clients.reads},
                  {"events", c.clients.events},
                  {"compactions", c.clients.compactions},
                  {"site-faults", c.site_faults},
                  {"source-faults", c.source_faults},
                  {"switches", c.switches},
                  {"abandoned", c.abandoned},
                  {"second-copies", c.second_copies},
                  {"finished", c.finished},
                  {"older-restores", c.older_restores},
                  {"equal-hashes", c.equal_hashes},
                  {"compared-reads", c.compared_reads},
                  {"losses-survived", c.losses_survived},
                  {"ended-by-loss", c.ended_by_loss},
                  {"virtual-seconds", c.virtual_seconds}};
  if (kSource == SourceKind::kEtcd) {
    all.insert(all.end(), {{"fenced", c.clients.fenced},
                           {"renewals", c.clients.renewals},
                           {"denied", c.clients.denied},
                           {"late-alarms", c.late_alarms},
                           {"refused-for-lock", c.refused_for_lock},
                           {"rivals", c.rivals},
                           {"restores-apart", c.restores_apart},
                           {"returns", c.returns},
                           {"cancels", c.cancels}});
  }
  return {broken, hash, all, c.clients.direct == 0 ? "no writes" : ""};
}

}  // namespace

// "excused-rounds" are those in which the checks would accept a loss or a second history, and "losses" those in which they did.
// Each maximum lies a little above the share that long runs print. Raise it only for a new fault that may lose writes.
std::vector<Mode> ClusterModes() {
  return {
      {.name = "clusters", .run = ClusterOutcome, .operations = 1500, .twice_one_in = 100},
      {.name = "disasters", .run = DisasterOutcome},
      {.name = "revisions", .run = RevisionOutcome},
      {.name = "repairs", .run = RepairOutcome, .excuses = {{"losses", 10}}},
      {.name = "untidy", .run = UntidyOutcome, .excuses = {{"excused-rounds", 25}}},
      {.name = "founding", .run = FoundingOutcome, .excuses = {{"stuck-sites", 30}}},
      {.name = "spares", .run = SpareOutcome},
      {.name = "forwarding", .run = ForwardingOutcome},
      {.name = "half-broken", .run = HalfBrokenOutcome},
      {.name = "site",
       .run = SiteOutcome<SiteShape::kLarge>,
       .excuses = {{"excused-rounds", 50}, {"losses", 32}},
       .draws = SiteDraws},
      {.name = "pair", .run = PairOutcome, .excuses = {{"excused-rounds", 22}}},
      {.name = "pair-site", .run = SiteOutcome<SiteShape::kPair>, .excuses = {{"excused-rounds", 50}, {"losses", 32}}},
      {.name = "archive", .run = ArchiveOutcome, .excuses = {{"excused-rounds", 25}}},
      {.name = "move", .run = MoveOutcome<SourceKind::kEtcd>, .excuses = {{"excused-rounds", 16}}},
      {.name = "kine", .run = MoveOutcome<SourceKind::kKine>, .excuses = {{"excused-rounds", 25}}}};
}

}  // namespace regent::sim
