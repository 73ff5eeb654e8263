// One scan that counts what fills a running store, for `regent usage` and the status. The scan proceeds in short steps,
// so that its caller can pause in between and clients are not delayed.
//
// The scan reads a snapshot of the rows (storage::View::Freeze), so writes, compactions and the installation of a Raft
// snapshot do not affect the result. Between two steps it holds no iterator, and so pins none of RocksDB's memtables.
//
// Owner: one loop (a queue of tasks that run one at a time).
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "server/features/usage/usage_counter.h"
#include "storage/engine/engine.h"

namespace regent::server {

class UsageScan {
 public:
  // The size of a step. Each row counts with the quota's fixed overhead for a version, so that small rows count, too.
  // Steps are short because a write may have to wait for the CPU core until a step ends.
  static constexpr size_t kStepBytes = 48 << 10;

  UsageScan(std::shared_ptr<const storage::Rows> rows, const UsageQuery& query);

  // Reads about `bytes` (at least 1). Returns nullopt if rows remain. The last step returns the result, and no further
  // step may follow. Errors: DataLoss if a row cannot be read. That does not end the process, because a visitor of the
  // status page must not be able to stop a node.
  std::optional<absl::StatusOr<StoreUsage>> Step(size_t bytes = kStepBytes);

  uint64_t keys() const { return counter_.keys(); }  // the live keys counted so far

 private:
  // A range of rows; `end` is exclusive.
  struct Span {
    std::string from;
    std::string end;
  };

  const std::shared_ptr<const storage::Rows> rows_;
  std::deque<Span> unread_;
  UsageCounter counter_;
};

}  // namespace regent::server
