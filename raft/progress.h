// What the leader knows about another node, and how much it may send to it.
//
//   kProbe      The leader looks for the last common entry. It sends one append at a time, and the next one after an
//               answer to it. After an answer to a heartbeat, it repeats the append without the entries, which may still
//               be on their way.
//   kReplicate  The leader sends entries without waiting for acknowledgements, up to a limit of messages and bytes.
//   kSnapshot   The log no longer holds the entries that the node needs. Nothing is sent until SnapshotReported.
//
// Two things reveal a lost append: the node rejects the next one, because it lacks the entry before it, or, if no
// append follows, the leader sends an empty one after the next answer to a heartbeat.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "raft/log.h"
#include "raft/options.h"
#include "raft/types.h"

namespace regent::raft {

struct Progress {
  enum class State : uint8_t { kProbe, kReplicate, kSnapshot };
  struct InFlight {
    Index last;
    uint64_t bytes;
  };
  struct Place {
    Index index;
    Term term;
  };

  State state = State::kProbe;
  Index match;                // acknowledged as durable on the node
  Index next;                 // the next entry to send
  Index commit_sent;          // the newest commit index that an append carried to it
  Index awaited;              // a caller on the node waits until this entry is committed
  uint32_t urgent_ticks = 0;  // while above 0, callers have waited on the node lately, so more will probably follow
  bool probe_out = false;
  bool nudge = false;  // send an append even if it is empty: the node may have missed the last one
  bool recently_heard = false;
  uint64_t read_context = 0;       // the newest round of reads that the node confirmed
  std::deque<InFlight> in_flight;  // kReplicate: appends with entries, oldest first
  uint64_t in_flight_bytes = 0;
  bool fetching = false;             // a LogFetch for this node is outstanding
  std::optional<Place> before_next;  // the entry before `next`, if its term was read from disk

  bool MaySendEntries(const CoreOptions& options) const;
  void Sent(Index last, uint64_t bytes);  // an append with entries was sent
  void ProbeFrom(Index first);
  void ReplicateFrom(Index first);

  // False: the answer contains nothing new (it is late or a duplicate).
  bool Accepted(Index acknowledged);
  // `hint`: the newest index at which both logs may agree. False: the answer is late and has no effect. A node that rejects
  // `match` has lost what it acknowledged, so the search begins again. If that answer was only late, this costs a round trip.
  bool Rejected(Index rejected, Index hint);

 private:
  void ClearInFlight();
};

}  // namespace regent::raft
