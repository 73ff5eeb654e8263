// Flags for mutation testing of the live move, the online migration from a running etcd or kine (the *source*). Each
// flag plants one deliberate bug, so that a test can prove that it detects the bug. No flag is set in production;
// raft/planted_bug.h explains the mechanism.
//
// At the *switch*, Regent takes over from the source. A *fence* is the numbered alarm with which Regent then stops
// etcd's writes; to *lift* a fence is to disarm that alarm. Regent *holds* its clients' calls during the switch, and
// *serves* them itself afterwards. Each comment below says what Regent does wrong when the flag is set.
#pragma once

namespace regent::server {

struct MoveMutants {
  bool trusts_any_fence = false;       // accepts any fence in place of the current one
  bool lifts_later_fences = false;     // a leader with an outdated state lifts a newer fence
  bool lifts_only_newest = false;      // leaves the fences of earlier attempts on etcd
  bool lifts_while_holding = false;    // lifts the fence of a timed-out switch before Raft's log has cancelled it
  bool serves_behind = false;          // switches before the store has the source's last revision
  bool forgets_leases = false;         // switches without the source's current leases
  bool forgets_users = false;          // switches although the source's users have changed
  bool returns_to_one_member = false;  // returns to etcd before all its members are restored
  bool answers_unconfirmed = false;    // answers a read without confirming that it went to the right side
  bool confirms_by_phase = false;      // confirms a read's side by the move's phase, without the fence's number
  bool reads_past_fence = false;       // reads from a fenced etcd
  bool forwards_unchecked = false;     // forwards writes without checking the client's permissions
  bool fences_with_nospace = false;    // fences with the alarm NOSPACE instead of CORRUPT
  bool trusts_urls = false;            // does not check that the URLs lead to one up-to-date cluster
  bool trusts_leases = false;          // ignores clients that renew leases directly on etcd
  bool ignores_other_fences = false;   // ignores the fence of another Regent cluster
  bool copies_other_history = false;   // copies a snapshot that contradicts the store
  // With kine:
  bool answers_while_holding = false;  // passes on kine's answer while the switch is undecided
  bool keeps_late_writes = false;      // acknowledges a write that kine executed after the switch
  bool repeats_copied_writes = false;  // repeats a write that the switch has already copied
  bool watches_across_copy = false;    // keeps watches open during a full copy, which skips events
};

}  // namespace regent::server
