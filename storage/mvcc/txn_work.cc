#include "storage/mvcc/txn_work.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/limits.h"
#include "api/contract/range_shape.h"
#include "api/contract/status_macros.h"

namespace regent::storage {
namespace {

constexpr int64_t kAllKeys = std::numeric_limits<int64_t>::max();

int64_t KeysReadAtMost(const api::RangeRequest& range) {
  if (range.count_only) return 0;
  const bool ends_at_limit = range.limit > 0 && !api::NeedsSorting(range) && !api::HasRevisionFilters(range);
  return ends_at_limit ? range.limit : kAllKeys;
}

// Adds up the work. Once the sum exceeds `limit`, further ranges are not counted.
class WorkSum {
 public:
  using CountKeys = absl::FunctionRef<int64_t(std::string_view key, std::string_view range_end)>;

  WorkSum(int64_t limit, CountKeys count_keys) : limit_(limit), count_keys_(count_keys) {}

  // Each returns `work` plus the work of its request.
  int64_t Add(int64_t work, const api::TxnRequest& txn) const {
    for (const api::Compare& compare : txn.compare) work = AddRange(work, compare.key, compare.range_end, kAllKeys);
    return std::max(Add(work, txn.success), Add(work, txn.failure));
  }

 private:
  int64_t Add(int64_t work, const std::vector<api::RequestOp>& branch) const {
    for (const api::RequestOp& operation : branch) {
      if (const auto* range = std::get_if<api::RangeRequest>(&operation)) {
        work = AddRange(work, range->key, range->range_end, KeysReadAtMost(*range));
      } else if (const auto* erase = std::get_if<api::DeleteRangeRequest>(&operation)) {
        work = AddRange(work, erase->key, erase->range_end, kAllKeys);
      } else if (const auto* nested = std::get_if<std::shared_ptr<const api::TxnRequest>>(&operation)) {
        work = Add(work, **nested);
      }
    }
    return work;
  }

  int64_t AddRange(int64_t work, std::string_view key, std::string_view range_end, int64_t keys_max) const {
    if (api::IsSingleKey(range_end) || work > limit_) return work;
    return work + api::kTxnRangeWork + (keys_max == 0 ? 0 : std::min(keys_max, count_keys_(key, range_end)));
  }

  const int64_t limit_;
  const CountKeys count_keys_;
};

}  // namespace

bool HasRanges(const api::TxnRequest& txn) {
  const auto none = [](std::string_view, std::string_view) { return int64_t{0}; };
  return WorkSum(0, none).Add(0, txn) > 0;
}

absl::Status CheckWork(const api::TxnRequest& txn, const RowSource& rows, const CountTree& counts, Position newest) {
  const int64_t live = counts.live();
  const int64_t limit = api::kTxnWorkBase + 2 * live;
  // Most transactions would pass even if each range covered the whole store. That takes no read.
  const auto all = [live](std::string_view, std::string_view) { return live; };
  if (WorkSum(limit, all).Add(0, txn) <= limit) return absl::OkStatus();

  absl::Status read;
  const auto exact = [&](std::string_view key, std::string_view range_end) {
    const absl::StatusOr<int64_t> count = counts.Count(rows, key, range_end, newest);
    read.Update(count.status());
    return count.value_or(0);
  };
  const int64_t work = WorkSum(limit, exact).Add(0, txn);
  REGENT_RETURN_IF_ERROR(read);
  return work <= limit ? absl::OkStatus() : api::ErrTooMuchWork(limit);
}

}  // namespace regent::storage
