// The queue to the state machine: hands out committed entries that are durable on this node, each once and in order.
//
// Entries are not applied before they are durable in the local log. Otherwise the state machine could become durable
// first, and after a crash the log would seem to have lost its end. Entries that are no longer in memory (after a
// restart, or when the state machine is slow) are read from the log with a LogFetch.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "raft/log.h"
#include "raft/output.h"
#include "raft/types.h"

namespace regent::raft {

class ApplyQueue {
 public:
  explicit ApplyQueue(Index applied) : applied_(applied), handed_(applied) {}

  Index applied() const { return applied_; }

  // Hands out entries through `limit` while less than bytes_max of data is handed out and not yet applied.
  void TakeInto(Output& output, const Log& log, Index limit, Term term, uint64_t bytes_max);
  void Applied(Index through);
  // False: the answer is obsolete, because a snapshot was installed in the meantime.
  bool Awaits(const LogFetch& fetch) const { return fetch_ == fetch; }
  void Fetched(const LogFetch& fetch, std::vector<Entry> entries);
  void Reset(Index applied);  // a snapshot was installed

 private:
  struct Batch {
    Index through;
    uint64_t bytes;
  };

  void HandOut(Output& output, std::vector<Entry> entries);

  Index applied_;
  Index handed_;
  std::deque<Batch> out_;
  uint64_t bytes_out_ = 0;
  std::optional<LogFetch> fetch_;  // requested, not yet answered
  std::vector<Entry> fetched_;     // answered, not yet handed out; begins at handed_ + 1
};

}  // namespace regent::raft
