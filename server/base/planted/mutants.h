// Planted bugs of a node: each one breaks a guarantee on purpose, to prove that the simulation's checkers find it.
// Never set in production.
#pragma once

#include <compare>

#include "raft/options.h"
#include "server/base/planted/placement/mutants.h"
#include "server/base/planted/watch/mutants.h"

namespace regent::server {

// Of server/healing/witness/race.h.
struct RaceMutants {
  bool timeout_wins = false;
  bool lead_of_one_wins = false;
  bool put_is_not_awaited = false;
  bool failed_get_is_absent = false;
  auto operator<=>(const RaceMutants&) const = default;
};

struct NodeMutants {
  bool repeats_unknown_write = false;  // a forwarding node does not ask what has become of it
  bool repeats_without_fence = false;  // a member says that a write has not run, although it still may
  bool names_no_write = false;
  bool ignores_recovered = false;       // a member whose disk was slow a short while ago gets no waiting call
  bool detour_reads_old_state = false;  // a member that forwards answers serializable reads as ever
  bool stream_skips_event = false;      // a forwarded stream loses its second response
  bool list_outlives_client = false;
  bool waits_for_hung_member = false;  // calls stay with a member that says that it does not serve
  bool relay_drops_caller = false;
  bool acknowledge_before_persisted = false;    // the log reports a step durable before writing it
  bool acknowledge_after_failed_write = false;  // a disk error is ignored
  bool lease_expires_early = false;             // a lease lives only half its TTL
  bool stale_linearizable_read = false;         // a read uses an old view
  bool release_unflushed_log = false;           // the log is released up to the applied index, not the flushed one
  bool renew_ended_lease = false;               // a renewal is acknowledged even if the lease is gone
  bool renew_behind_apply = false;              // every renewal waits for the apply loop
  bool renew_past_revocation = false;           // a renewal ignores revocations that the leader has not applied
  bool forward_twice = false;                   // a write forwarded to the leader is sent twice
  bool send_again_early = false;                // a write is sent again as soon as the leader changes
  bool send_without_stamp = false;              // a write may take effect in a later term
  bool send_again_after_snapshot = false;       // a write is sent again although a snapshot may contain it
  bool keep_deadlines_when_leading = false;     // a new leader keeps the lease deadlines it counted as a follower
  bool receive_while_installing = false;        // a newer snapshot replaces one that is being installed
  bool member_list_local = false;               // a linearizable member list is read without a read index
  bool promote_unready = false;                 // a learner is promoted however far behind it is
  bool lead_with_stalled_disk = false;          // a leader whose disk does not respond keeps its leadership
  bool expire_when_deposed = false;             // a deposed leader keeps revoking leases, and names no term
  bool wait_for_ever = false;                   // requests have no deadline
  bool show_flushed_state = false;              // after a restart, clients see the flushed store even if it is too old
  bool keep_mark_when_applying = false;         // the log's mark keeps naming an applied index that is too low
  bool raise_format_early = false;              // the command format rises before all members can read it
  bool count_sleep_as_silence = false;          // a member that wakes up finds all others silent
  bool count_configured_voters = false;         // the failure tolerance ignores which voters are able
  bool spend_token_twice = false;               // a node joins with a token that is used up
  bool accept_copied_machine = false;           // a node joins although another member has its key
  bool give_up_newer_log = false;               // a member that was left behind discards entries that the others lack
  bool compare_across_compactions = false;      // the hashes of members with different compactions are compared
  bool vote_below_applied = false;              // a log that lacks an applied entry can be elected
  bool vote_before_reports = false;             // a voter that starts does not wait for the reports of the others
  bool vote_when_outdated = false;              // a member votes although it knows that its disk went back in time
  bool overwrite_conflict = false;  // a member whose applied entries the cluster has lost is treated like any other
  bool copy_behind_log = false;     // a copied store may end before the log begins
  bool copy_drops_log = false;      // a copied store always replaces the log, with the entries that it has acknowledged
  bool copy_keeps_other_log = false;      // the log stays although it lacks the last entry of the copied store
  bool replace_without_majority = false;  // a member whose data differs is replaced on the word of one other
  bool compare_needs_all = false;         // a comparison finds nothing unless all members answer
  bool refuse_successor = false;          // a member with damaged data gets no new ID
  bool strain_ends_at_once = false;  // a node that was relieved of its copy is a candidate again as soon as it is calm
  bool restart_repeats_orders = false;          // a process that restarts itself keeps --force-new-cluster
  bool new_token_outdates_member_file = false;  // a node without data deletes the file when --join has changed
  bool role_needs_both_member_files = false;    // a spare stays one if one copy of the file cannot be written
  bool repair_without_healing = false;          // a scrub restarts the node although nobody will repair it
  bool ignore_told_recovery = false;            // a member learns of a recovery only from the recovered member
  bool spare_follows_any_history = false;       // a spare forwards calls to an older history than it has seen
  bool ignore_later_history = false;            // a member goes on although it was shown a later history
  bool hide_other_restore = false;              // the status does not name a node of another restore
  bool serve_before_admission = false;          // a new member shows the past that it replays
  bool report_only_to_known = false;            // a leader that joined in a member's absence gets no report from it
  bool wait_for_unreachable = false;            // a standby that accepts no connection counts as catching up
  bool ignores_late_mount = false;              // a process goes on although its data directory was replaced
  bool ignores_lost_segment = false;            // a running member does not look at the files of its log
  bool recovery_needs_log = false;              // `regent recover` refuses a store without a log
  bool ignores_store_waits = false;             // a member is judged only by its log
  bool leads_with_broken_link = false;
  bool offers_no_lead = false;  // a follower that the leader does not reach waits until the link counts as broken
  bool leads_without_triangle = false;  // only a voter without any broken link takes over from the leader
  bool pads_no_report = false;
  bool counts_overloaded = false;       // voters whose work hangs count for high availability
  bool renews_past_checkpoint = false;  // a renewal leaves the lease's checkpoint as it is
  bool makes_no_checkpoint = false;
  bool founds_without_silent = false;  // the first machine of a cluster file does not wait for those that are off
  bool ignores_check_ins = false;
  bool follows_term_below_check_in = false;
  RaceMutants race;
  VotersMutants voters;
  raft::CoreMutants core;
  WatchMutants watch;
};

}  // namespace regent::server
