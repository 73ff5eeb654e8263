// The limits of a core, its state at start, and its mutants (bugs planted for tests).
#pragma once

#include <cstdint>
#include <vector>

#include "raft/types.h"

namespace regent::raft {

struct CoreOptions {
  // The core has no clock and counts ticks; the owner chooses their length. A follower campaigns after a random time in
  // [election_ticks, 2 * election_ticks).
  uint32_t election_ticks = 10;
  uint32_t heartbeat_ticks = 1;
  uint32_t peer_gone_ticks_max = 1;  // after PeerGone(leader), campaign after 0 to this many ticks

  bool pre_vote = true;
  bool check_quorum = true;          // a leader without a quorum steps down; nodes that hear from it ignore candidates
  bool defers_for_learners = false;  // see Core::HasDeferred

  uint64_t step_bytes_max = 16 << 20;           // data of one durable step (at least one entry)
  uint64_t append_message_bytes_max = 1 << 20;  // data of one AppendRequest (at least one entry)
  uint32_t in_flight_messages_max = 512;        // unacknowledged AppendRequests with entries, for each peer
  uint64_t in_flight_bytes_max = 64 << 20;      // data of these requests (at least one request)
  uint64_t apply_bytes_max = 4 << 20;           // data handed out for apply and not yet reported as applied
  uint64_t memory_tail_bytes_max = 64 << 20;    // data of committed, durable entries kept in memory for peers
  uint64_t memory_tail_entries_max = 250'000;   // and their number: each takes about 100 bytes beside its data
  uint64_t uncommitted_bytes_max = 256 << 20;   // uncommitted proposals of this leader; more are refused
  uint32_t reads_max = 65536;                   // reads that wait for an index; more are refused
};

// Mutants: each one breaks a rule on purpose, to prove that the tests detect it. Never set in production.
struct CoreMutants {
  bool commit_earlier_terms_by_count = false;  // commits entries of earlier terms by counting (paper, figure 8)
  bool read_before_own_term_commit = false;    // answers ReadIndex before the term's no-op is committed
  bool read_without_quorum = false;            // a leader answers reads without asking a quorum
  bool acknowledge_before_persist = false;     // sends replies before the data is durable
  bool vote_twice = false;                     // votes for several candidates in one term
  bool vote_for_shorter_log = false;           // votes for candidates whose log is not up to date
  bool count_own_unpersisted_entries = false;  // a leader counts its own entries before they are durable
  bool persisted_without_term_check = false;   // skips the ABA check (durability.h)
  bool append_without_log_matching = false;    // appends without comparing the previous entry
  bool truncate_on_every_append = false;       // a late, shorter append deletes the entries after it
  bool apply_before_persist = false;           // applies committed entries before they are durable on this node
  bool change_without_joint = false;           // a new set of voters takes effect without a joint step
  bool change_while_pending = false;           // allows a second change before the first one is committed
  bool change_before_own_term_commit = false;  // a new leader allows changes before its no-op is committed
  bool joint_needs_incoming_only = false;      // in a joint change, the new voters commit alone
  bool keep_truncated_configuration = false;   // a configuration stays in force after its entry is truncated
  bool snapshot_keeps_configuration = false;   // an installed snapshot does not replace the configuration
  bool snapshot_keeps_log = false;             // an installed snapshot does not replace the log
  bool silent_to_lower_terms = false;          // does not answer messages of lower terms
  bool uncommitted_unbounded = false;          // ignores uncommitted_bytes_max
  bool win_counts_for_both_halves = false;     // of a joint configuration
  bool win_counts_for_next_pact = false;
  bool pact_changes_without_joint = false;
};

// The state of a node when it starts, as found on disk.
struct CoreStart {
  NodeId id;
  Configuration configuration;  // in force at `applied`
  HardState hard_state;
  Index base_index;  // the entry before the first one in the log; 0 if the log begins with entry 1
  Term base_term;
  Index last_index;  // equal to base_index and base_term when the log is empty
  Term last_term;
  Index applied;                                            // in the state machine, durable or not; >= base_index
  Index commit;                                             // known to be committed; no effect if below `applied`
  Index configuration_index;                                // of the entry of `configuration`; 0: not from the log
  std::vector<PlacedConfiguration> later_configurations{};  // in (applied, last_index], ascending
  // The terms of the entries in (applied, last_index], in order; the first run may begin at or below applied + 1. A
  // sole voter may leave this empty, because it compares its log with no other.
  std::vector<TermRun> terms;
  // The newest entries, contiguous and ending at last_index. The core does not have to fetch them from the log, and
  // `terms` may omit their terms.
  std::vector<Entry> tail;
  // The seed of all randomness. It must differ at every start of every node: it also makes the numbers of read rounds
  // unique.
  uint64_t seed = 0;
};

}  // namespace regent::raft
