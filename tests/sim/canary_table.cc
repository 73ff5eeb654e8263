// The planted bugs of each mode: the name, the switch, the seed that finds the bug, and the check that must find it (canaries.h).
#include <span>
#include <string_view>
#include <utility>

#include "tests/sim/mutants.h"

namespace regent::sim {
namespace {

// clang-format off
constexpr Canary kOfSingleNodes[] = {
    {"acknowledge_before_persisted", [](Mutants& m) { m.node.acknowledge_before_persisted = true; },
     4, "was applied before with different content"},
    {"acknowledge_after_failed_write", [](Mutants& m) { m.node.acknowledge_after_failed_write = true; },
     1, "was applied before with different content"},
    {"progress_ahead_of_events", [](Mutants& m) { m.node.watch.progress_ahead_of_events = true; },
     1, "progress at * is ahead of the event"},
    {"lease_expires_early", [](Mutants& m) { m.node.lease_expires_early = true; },
     1, "a lease of * ended * after its last renewal began"},
    {"skip_event_when_falling_behind", [](Mutants& m) { m.node.watch.skip_event_when_falling_behind = true; },
     2, "a watcher should have received * a later one"},
    {"stale_linearizable_read", [](Mutants& m) { m.node.stale_linearizable_read = true; },
     1, "was answered before the call began"},
    {"release_unflushed_log", [](Mutants& m) { m.node.release_unflushed_log = true; },
     1, "the log has released entries that the store lacks"},
    {"no_progress_when_idle", [](Mutants& m) { m.node.watch.no_progress_when_idle = true; },
     2, "progress was asked for and not answered"},
    {"skip_compacted_events", [](Mutants& m) { m.node.watch.skip_compacted_events = true; },
     1, "a watcher should have received * a later one"},
    {"search_skips_events", [](Mutants& m) { m.node.watch.search_skips_events = true; },
     1, "a watcher should have received * a later one"},
    {"repeat_revision_on_resume", [](Mutants& m) { m.node.watch.repeat_revision_on_resume = true; },
     1, "a watcher should have received * that of the past"},
    {"renew_ended_lease", [](Mutants& m) { m.node.renew_ended_lease = true; },
     1, "a renewal was acknowledged for a lease that had been revoked"},
    {"ranges_skipped_in_replay", [](Mutants& m) { m.store.ranges_skipped_in_replay = true; },
     1, "a member decides differently"},
    {"tombstone_lost_at_compacted", [](Mutants& m) { m.store.tombstone_lost_at_compacted = true; },
     1, "a watcher should have received * a later one"},
    {"event_of_last_turn_again", [](Mutants& m) { m.store.event_of_last_turn_again = true; },
     1, "a watcher should have received * that of the past"},
};

// Only those that a few hundred seeds find. The other mutants of the core need rarer states, which the explorer in
// tests/raft reaches.
constexpr Canary kOfClusters[] = {
    {"forward_twice", [](Mutants& m) { m.node.forward_twice = true; }, 1, "was applied twice"},
    {"send_again_early", [](Mutants& m) { m.node.send_again_early = true; }, 1, "was applied twice"},
    {"send_without_stamp", [](Mutants& m) { m.node.send_without_stamp = true; }, 17, "was applied twice"},
    {"send_again_after_snapshot", [](Mutants& m) { m.node.send_again_after_snapshot = true; }, 3, "was applied twice"},
    {"keep_deadlines_when_leading", [](Mutants& m) { m.node.keep_deadlines_when_leading = true; },
     2, "a lease of * ended * after its last renewal began"},
    {"renew_behind_apply", [](Mutants& m) { m.node.renew_behind_apply = true; }, 1, "a renewal waits for a slow apply"},
    {"renew_past_revocation", [](Mutants& m) { m.node.renew_past_revocation = true; },
     14, "a renewal was acknowledged for a lease that had been revoked"},
    {"snapshot_skips_events", [](Mutants& m) { m.node.watch.snapshot_skips_events = true; },
     2, "a watcher should have received * a later one"},
    {"snapshot_forgets_starts", [](Mutants& m) { m.node.watch.snapshot_forgets_starts = true; },
     31, "a watcher at * was cancelled for the compaction"},
    {"expire_when_deposed", [](Mutants& m) { m.node.expire_when_deposed = true; },
     2, "a lease of * ended * after its last renewal began"},
    {"stale_linearizable_read", [](Mutants& m) { m.node.stale_linearizable_read = true; },
     1, "was answered before the call began"},
    {"wait_for_ever", [](Mutants& m) { m.node.wait_for_ever = true; }, 7, "left a request without an answer"},
    {"read_before_own_term_commit", [](Mutants& m) { m.node.core.read_before_own_term_commit = true; },
     1, "was answered before the call began"},
    {"read_without_quorum", [](Mutants& m) { m.node.core.read_without_quorum = true; },
     15, "was answered before the call began"},
    {"acknowledge_before_persist", [](Mutants& m) { m.node.core.acknowledge_before_persist = true; },
     1, "acknowledges entry * but its disk has no more"},
    {"vote_twice", [](Mutants& m) { m.node.core.vote_twice = true; }, 15, "votes for * and for * in term"},
    {"vote_for_shorter_log", [](Mutants& m) { m.node.core.vote_for_shorter_log = true; },
     10, "has a different entry * than the applied one"},
    {"count_own_unpersisted_entries", [](Mutants& m) { m.node.core.count_own_unpersisted_entries = true; },
     4, "has a different entry * than the applied one"},
    {"persisted_without_term_check", [](Mutants& m) { m.node.core.persisted_without_term_check = true; },
     69, "was applied before with different content"},
    {"truncate_on_every_append", [](Mutants& m) { m.node.core.truncate_on_every_append = true; },
     173, "has a different entry * than the applied one"},
    {"hash_of_revision_before", [](Mutants& m) { m.store.hash_of_revision_before = true; },
     1, "has the hash * but a replay of the log has"},
    {"one_member_differs", [](Mutants& m) { m.store.one_member_differs = true; },
     5, "the members raise the alarm CORRUPT"},
    {"compare_across_compactions", [](Mutants& m) { m.node.compare_across_compactions = true; },
     91, "the members raise the alarm CORRUPT"},
    {"second_life_heard", [](Mutants& m) { m.peer.second_life_heard = true; },
     15, "accepts messages from * which lost its disk"},
    {"count_sleep_as_silence", [](Mutants& m) { m.node.count_sleep_as_silence = true; },
     1, "wakes up and takes * for lost"},
    {"count_configured_voters", [](Mutants& m) { m.node.count_configured_voters = true; },
     3, "says that the cluster is highly available, but only"},
    {"choose_unready", [](Mutants& m) { m.node.voters.choose_unready = true; }, 1, "has not run for long enough"},
    {"ignore_able_voters", [](Mutants& m) { m.node.voters.ignore_able_voters = true; },
     7, "but most new voters are not old ones that run"},
    {"spend_token_twice", [](Mutants& m) { m.node.spend_token_twice = true; }, 5, "machines joined with a token for"},
    {"accept_copied_machine", [](Mutants& m) { m.node.accept_copied_machine = true; },
     7, "a machine joined with the key of another member"},
    {"give_up_newer_log", [](Mutants& m) { m.node.give_up_newer_log = true; },
     1, "gives up acknowledged entries that the recovered side lacks"},
    {"change_without_joint", [](Mutants& m) { m.node.core.change_without_joint = true; },
     3, "without a joint configuration"},
};

constexpr Canary kOfDisasters[] = {
    {"restored_ignores_removal", [](Mutants& m) { m.peer.restored_ignores_removal = true; },
     3, "both sides of --force-new-cluster acknowledge writes"},
    {"former_cluster_believed", [](Mutants& m) { m.peer.former_cluster_believed = true; },
     1, "accepts messages from * which has other data"},
};

constexpr Canary kOfRevisions[] = {
    {"recovery_ignores_clock", [](Mutants& m) { m.recovery_ignores_clock = true; },
     1, "a write gets revision * but clients have seen"},
    {"restore_ignores_clock", [](Mutants& m) { m.restore_ignores_clock = true; },
     1, "a write gets revision * but clients have seen"},
    {"restore_trusts_clock", [](Mutants& m) { m.restore_trusts_clock = true; },
     1, "a restore trusts a wrong clock"},
};

constexpr Canary kOfRepairs[] = {
    {"vote_below_applied", [](Mutants& m) { m.node.vote_below_applied = true; }, 8, "gives up sound data"},
    {"vote_before_reports", [](Mutants& m) { m.node.vote_before_reports = true; }, 8, "gives up sound data"},
    {"vote_when_outdated", [](Mutants& m) { m.node.vote_when_outdated = true; }, 2, "gives up sound data"},
    {"overwrite_conflict", [](Mutants& m) { m.node.overwrite_conflict = true; },
     1, "raft invariant broken: !here || *here == term"},
    {"copy_behind_log", [](Mutants& m) { m.node.copy_behind_log = true; },
     1, "has taken a copy with which it cannot start"},
    {"copy_drops_log", [](Mutants& m) { m.node.copy_drops_log = true; }, 3, "gives up sound data"},
    {"copy_keeps_other_log", [](Mutants& m) { m.node.copy_keeps_other_log = true; },
     9, "has taken a copy with which it cannot start"},
    {"replace_without_majority", [](Mutants& m) { m.node.replace_without_majority = true; }, 2, "gives up sound data"},
    {"refuse_successor", [](Mutants& m) { m.node.refuse_successor = true; }, 1, "does not start: the log is corrupted"},
    {"zeroes_end_the_log", [](Mutants& m) { m.store.zeroes_end_the_log = true; }, 4, "gives up sound data"},
    {"start_raises_auth_revision", [](Mutants& m) { m.store.start_raises_auth_revision = true; },
     2, "a member has other users or roles"},
    {"snapshot_keeps_users", [](Mutants& m) { m.store.snapshot_keeps_users = true; },
     4, "a member has other users or roles"},
    {"replace_running_member", [](Mutants& m) { m.node.accept_copied_machine = true; },
     1, "a copy of a running member gets a new ID"},
};

constexpr Canary kOfFounding[] = {
    {"founds_without_silent", [](Mutants& m) { m.node.founds_without_silent = true; },
     10, "* starts in a second cluster beside that of"},
};

constexpr Canary kOfUntidy[] = {
    {"ignores_late_mount", [](Mutants& m) { m.node.ignores_late_mount = true; },
     1, "a process goes on although its data directory was replaced"},
    {"ignores_lost_segment", [](Mutants& m) { m.node.ignores_lost_segment = true; },
     1, "after lost segments of running members, * does not start"},
    {"recovery_needs_log", [](Mutants& m) { m.node.recovery_needs_log = true; },
     1, "a sound store exists, but after the advised commands"},
};

constexpr Canary kOfSpares[] = {
    {"move_at_peak", [](Mutants& m) { m.node.voters.move_at_peak = true; }, 2, "a peak moves a vote or a copy"},
    {"copy_without_room", [](Mutants& m) { m.node.voters.copy_without_room = true; },
     36, "a machine with too little disk space gets a copy"},
    {"drop_early", [](Mutants& m) { m.node.voters.drop_early = true; },
     4, "a standby gives up its data while another copy is missing"},
    {"move_without_gain", [](Mutants& m) { m.node.voters.move_without_gain = true; },
     4, "a load that follows the copies keeps them moving"},
    {"count_gone_copies", [](Mutants& m) { m.node.voters.count_gone_copies = true; },
     5, "after a death, there are * copies"},
    {"strain_ends_at_once", [](Mutants& m) { m.node.strain_ends_at_once = true; },
     4, "a load that follows the copies keeps them moving"},
};

constexpr Canary kOfForwarding[] = {
    {"repeats_unknown_write", [](Mutants& m) { m.node.repeats_unknown_write = true; },
     2, "a key has the version * after * puts"},
    {"repeats_without_fence", [](Mutants& m) { m.node.repeats_without_fence = true; },
     3, "a key has the version * after * puts"},
    {"names_no_write", [](Mutants& m) { m.node.names_no_write = true; }, 1, "fails: UNAVAILABLE"},
    {"ignores_recovered", [](Mutants& m) { m.node.ignores_recovered = true; }, 63, "takes too long"},
    {"waits_for_hung_member", [](Mutants& m) { m.node.waits_for_hung_member = true; }, 1, "takes too long"},
    {"relay_drops_caller", [](Mutants& m) { m.node.relay_drops_caller = true; }, 2, "fails: * user name is empty"},
    {"detour_reads_old_state", [](Mutants& m) { m.node.detour_reads_old_state = true; }, 1, "a read goes back in time"},
    {"stream_skips_event", [](Mutants& m) { m.node.stream_skips_event = true; },
     1, "the watch does not go on with revision"},
    {"list_outlives_client", [](Mutants& m) { m.node.list_outlives_client = true; }, 1, "a list outlives its client"},
};

constexpr Canary kOfHalfBroken[] = {
    {"ignores_store_waits", [](Mutants& m) { m.node.ignores_store_waits = true; },
     94, "says that it is ready, but a put gets no answer"},
    {"leads_with_broken_link", [](Mutants& m) { m.node.leads_with_broken_link = true; },
     2, "high availability does not return"},
    {"ignore_broken_links", [](Mutants& m) { m.node.voters.ignore_broken_links = true; },
     2, "high availability does not return"},
    {"offers_no_lead", [](Mutants& m) { m.node.offers_no_lead = true; }, 5, "one broken link delays a put"},
    {"leads_without_triangle", [](Mutants& m) { m.node.leads_without_triangle = true; },
     85, "high availability does not return"},
    {"pads_no_report", [](Mutants& m) { m.node.pads_no_report = true; }, 14, "high availability does not return"},
    {"counts_overloaded", [](Mutants& m) { m.node.counts_overloaded = true; },
     224, "says \"highly available\", but writes stop"},
};

constexpr Canary kOfSites[] = {
    {"restart_repeats_orders", [](Mutants& m) { m.node.restart_repeats_orders = true; },
     487, "is removed without an order", {"forced-clusters", "rotten-stores"}},
    {"ignore_told_recovery", [](Mutants& m) { m.node.ignore_told_recovery = true; },
     79, "acknowledge writes in two histories", {"recoveries", "deaths"}},
    {"ignore_later_history", [](Mutants& m) { m.node.ignore_later_history = true; },
     182, "acknowledge writes in two histories", {"deaths", "rollbacks"}},
    {"spare_follows_any_history", [](Mutants& m) { m.node.spare_follows_any_history = true; },
     9, "forgets the latest history that it has seen"},
    {"hide_other_restore", [](Mutants& m) { m.node.hide_other_restore = true; },
     16, "two histories, and the status does not say so", {"restores"}},
    {"serve_before_admission", [](Mutants& m) { m.node.serve_before_admission = true; },
     67, "but was admitted after revision"},
    {"report_only_to_known", [](Mutants& m) { m.node.report_only_to_known = true; },
     546, "without a person, * does not serve", {"absences", "deaths"}},
    {"new_token_outdates_member_file", [](Mutants& m) { m.node.new_token_outdates_member_file = true; },
     187, "has deleted its member file", {"renewed-tokens"}},
    {"wait_for_unreachable", [](Mutants& m) { m.node.wait_for_unreachable = true; },
     807, "is handicapped, the cluster is not highly available", {"firewalls", "deaths"}},
    {"role_needs_both_member_files", [](Mutants& m) { m.node.role_needs_both_member_files = true; },
     1177, "is handicapped, the cluster is not highly available", {"full-system-disks", "deaths"}},
    {"repair_without_healing", [](Mutants& m) { m.node.repair_without_healing = true; },
     237, "restarts again and again without progress", {"healing-switches", "rotten-stores"}},
};

constexpr Canary kOfPairs[] = {
    {"ignores_check_ins", [](Mutants& m) { m.node.ignores_check_ins = true; },
     5, "the images serve although they have read newer check-ins"},
    {"follows_term_below_check_in", [](Mutants& m) { m.node.follows_term_below_check_in = true; },
     4, "the old leader serves"},
    {"timeout_wins", [](Mutants& m) { m.node.race.timeout_wins = true; },
     46, "is acknowledged as number * of its history"},
    {"win_counts_for_next_pact", [](Mutants& m) { m.node.core.win_counts_for_next_pact = true; },
     1, "reports no high availability"},
};

constexpr Canary kOfPairSites[] = {
    {"timeout_wins", [](Mutants& m) { m.node.race.timeout_wins = true; },
     629, "is acknowledged as number * of its history"},
};

constexpr Canary kOfArchives[] = {
    {"undo_is_done_early", [](Mutants& m) { m.undo_is_done_early = true; }, 53, "an undo is done, but * is missing"},
    {"ignores_other_histories", [](Mutants& m) { m.archive.ignores_other_histories = true; },
     13, "a clone shares the timeline"},
    {"trusts_own_clock", [](Mutants& m) { m.archive.trusts_own_clock = true; },
     34, "a restore to second * has the later revision"},
    {"hides_holes", [](Mutants& m) { m.archive.hides_holes = true; }, 4, "the status hides the hole"},
    {"forgets_compacted", [](Mutants& m) { m.archive.forgets_compacted = true; }, 3, "a hole without a cause"},
    {"rounds_time_down", [](Mutants& m) { m.archive.rounds_time_down = true; },
     2, "a restore to second * has the later revision"},
    {"drops_notes", [](Mutants& m) { m.archive.drops_notes = true; }, 7, "a restore to second * has only revision"},
    {"halves_keep", [](Mutants& m) { m.archive.halves_keep = true; }, 2, "is deleted within archive-keep"},
    {"deletes_nothing", [](Mutants& m) { m.archive.deletes_nothing = true; },
     1, "the objects before mark * are not deleted"},
    {"follower_keeps_spool", [](Mutants& m) { m.archive.follower_keeps_spool = true; }, 2, "keeps its spool"},
    {"counts_spooled_as_stored", [](Mutants& m) { m.archive.counts_spooled_as_stored = true; },
     3, "is called restorable, but is not"},
    {"checks_always", [](Mutants& m) { m.archive.checks_always = true; }, 4, "requests for * objects"},
    {"base_at_each_term", [](Mutants& m) { m.archive.base_at_each_term = true; }, 31, "a base without a cause"},
    {"forks_at_each_term", [](Mutants& m) { m.archive.forks_at_each_term = true; },
     4, "a timeline begins without a cause"},
    {"verifies_across_holes", [](Mutants& m) { m.archive.verifies_across_holes = true; },
     4, "an incident without a cause"},
    {"trusts_base", [](Mutants& m) { m.archive.trusts_base = true; },
     6, "is still called restorable after ten intervals"},
    {"trusts_late_notes", [](Mutants& m) { m.archive.trusts_late_notes = true; },
     207, "a restore to second * has only revision"},
    {"asks_on_raft_loop", [](Mutants& m) { m.archive.asks_on_raft_loop = true; },
     1, "the bucket is called on a loop that must not block"},
};

// tests/server/features/move/move_steps_test.cc finds the others, which need rarer orders of events.
constexpr Canary kOfMoves[] = {
    {"fences_with_nospace", [](Mutants& m) { m.move.fences_with_nospace = true; },
     1, "the acknowledged delete of * is lost"},
    {"forwards_unchecked", [](Mutants& m) { m.move.forwards_unchecked = true; },
     1, "a user without rights has written"},
    {"serves_behind", [](Mutants& m) { m.move.serves_behind = true; }, 4, "a read is stale"},
    {"forgets_leases", [](Mutants& m) { m.move.forgets_leases = true; }, 5, "lease * is lost"},
    {"forgets_users", [](Mutants& m) { m.move.forgets_users = true; }, 20, "the role * is lost"},
    {"reads_past_fence", [](Mutants& m) { m.move.reads_past_fence = true; }, 74, "a read is stale"},
    {"trusts_urls", [](Mutants& m) { m.move.trusts_urls = true; }, 7, "two copies of etcd take writes"},
    {"trusts_leases", [](Mutants& m) { m.move.trusts_leases = true; },
     2, "a lock is free, although its holder renews it"},
    {"ignores_other_fences", [](Mutants& m) { m.move.ignores_other_fences = true; }, 8, "two clusters serve"},
    {"copies_other_history", [](Mutants& m) { m.move.copies_other_history = true; },
     13, "the copy has mixed two histories"},
};

constexpr Canary kOfKine[] = {
    {"answers_while_holding", [](Mutants& m) { m.move.answers_while_holding = true; },
     1, "a read has revision * was shown before"},
    {"keeps_late_writes", [](Mutants& m) { m.move.keeps_late_writes = true; }, 4, "revision * is both"},
    {"repeats_copied_writes", [](Mutants& m) { m.move.repeats_copied_writes = true; }, 4, "has the revisions"},
    {"watches_across_copy", [](Mutants& m) { m.move.watches_across_copy = true; }, 4, "has the revisions"},
    {"serves_behind_kine", [](Mutants& m) { m.move.serves_behind = true; },
     1, "a read has revision * was shown before"},
    {"copies_other_kine", [](Mutants& m) { m.move.copies_other_history = true; },
     21, "the copy has mixed two histories"},
    {"forgets_grants", [](Mutants& m) { m.move.forgets_leases = true; }, 1, "lease * is lost"},
};
// clang-format on

constexpr std::pair<std::string_view, std::span<const Canary>> kCanariesByMode[] = {{"single", kOfSingleNodes},
                                                                                    {"clusters", kOfClusters},
                                                                                    {"disasters", kOfDisasters},
                                                                                    {"revisions", kOfRevisions},
                                                                                    {"repairs", kOfRepairs},
                                                                                    {"untidy", kOfUntidy},
                                                                                    {"founding", kOfFounding},
                                                                                    {"spares", kOfSpares},
                                                                                    {"forwarding", kOfForwarding},
                                                                                    {"half-broken", kOfHalfBroken},
                                                                                    {"site", kOfSites},
                                                                                    {"pair", kOfPairs},
                                                                                    {"pair-site", kOfPairSites},
                                                                                    {"archive", kOfArchives},
                                                                                    {"move", kOfMoves},
                                                                                    {"kine", kOfKine}};

}  // namespace

std::span<const Canary> CanariesOf(std::string_view mode) {
  for (const auto& [name, canaries] : kCanariesByMode) {
    if (name == mode) return canaries;
  }
  return {};
}

bool Plant(std::string_view name, Mutants* mutants) {
  for (const auto& [mode, canaries] : kCanariesByMode) {
    for (const Canary& canary : canaries) {
      if (canary.name != name) continue;
      canary.plant(*mutants);
      return true;
    }
  }
  return false;
}

}  // namespace regent::sim
