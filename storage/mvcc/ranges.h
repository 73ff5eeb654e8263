// Answers RangeRequests, for views and inside transactions. Limit, "more", sorting, filters and count behave exactly as
// in etcd, including its quirks.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "storage/mvcc/key_counts.h"
#include "storage/mvcc/published.h"
#include "storage/mvcc/versions.h"

namespace regent::storage {

// Remembers how many keys [key, range_end) had at a revision, where the range is the remainder of a list after a page.
// It saves the request for the next page from counting again. History does not change, so entries never become invalid.
// Any thread may use it; the size is bounded.
class PageCounts {
 public:
  void Note(std::string_view key, std::string_view range_end, int64_t revision, int64_t count);
  std::optional<int64_t> Find(std::string_view key, std::string_view range_end, int64_t revision) const;

 private:
  struct Entry {
    std::string key;
    std::string range_end;
    int64_t revision = 0;
    int64_t count = 0;
  };
  static constexpr size_t kSlots = 256;
  static size_t SlotOf(std::string_view key, std::string_view range_end, int64_t revision);

  std::array<Published<const Entry>, kSlots> slots_;
};

// Lets a large answer be read in parts: once it holds `bytes_max` of key-values, the rest stays behind a cursor, which
// keeps the engine alive. Only for answers in key order.
struct RangeParts {
  std::shared_ptr<const Engine> engine;  // the engine of the rows; null: read everything at once
  size_t bytes_max = SIZE_MAX;
};

// The state from which a range is answered.
struct RangeState {
  const RowSource& rows;
  const CountTree& counts;      // the counts at `newest`
  Position newest;              // later changes are invisible
  int64_t revision = 0;         // for the header of the answer
  PageCounts* pages = nullptr;  // null inside transactions
  RangeParts parts;
  size_t held_bytes_max = SIZE_MAX;  // of the key-values in the result, and of those that a sort holds
};

// REQUIRES: request.revision is not in the future. Errors: ErrCompacted, ErrResponseTooLarge.
absl::StatusOr<api::RangeResult> ReadRange(const RangeState& state, const api::RangeRequest& request);

// Implements View::Slice with the rows as of `at`.
absl::StatusOr<api::RangeSlice> ReadSlice(const RowSource& rows, Position at, const api::RangeRequest& request,
                                          size_t bytes_max);

}  // namespace regent::storage
