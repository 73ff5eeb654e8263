// Counts a running store in short steps. It reads frozen rows (storage::View::Freeze), so writes, compactions and the
// installation of a snapshot do not affect the result. Between two steps it holds no iterator, and so no memtable.
//
// Owner: one loop.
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
  // Weighed like versions, so that small rows count, too. A write may have to wait for the core until a step ends.
  static constexpr size_t kStepBytes = 48 << 10;

  UsageScan(std::shared_ptr<const storage::Rows> rows, const UsageQuery& query);

  // Reads about `bytes` (at least 1). The last step returns the result; no further one may follow. DataLoss: a
  // row cannot be read. That does not end the process, because a visitor of the status page must not stop a node.
  std::optional<absl::StatusOr<StoreUsage>> Step(size_t bytes = kStepBytes);

  uint64_t keys() const { return counter_.keys(); }  // so far

 private:
  struct Span {
    std::string from;
    std::string end;
  };

  const std::shared_ptr<const storage::Rows> rows_;
  std::deque<Span> unread_;
  UsageCounter counter_;
};

}  // namespace regent::server
