#include "storage/mvcc/store_view.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/compare.h"
#include "storage/mvcc/hash_kv.h"
#include "storage/mvcc/kv_writer.h"
#include "storage/mvcc/missed_events.h"
#include "storage/mvcc/txn_work.h"

namespace regent::storage {

StoreView::StoreView(std::shared_ptr<const Engine> engine, std::shared_ptr<SharedState> shared,
                     std::shared_ptr<const CountTree> counts, const Counters& counters, int64_t logical_bytes)
    : engine_(std::move(engine)),
      shared_(std::move(shared)),
      counts_(std::move(counts)),
      revision_(counters.revision),
      size_(logical_bytes),
      applied_index_(counters.applied_index) {}

api::Revision StoreView::compacted() const { return {std::max<int64_t>(shared_->compacted.load(), 0)}; }

absl::StatusOr<api::RangeResult> StoreView::RangeWithin(const api::RangeRequest& request, ReadLimits limits) const {
  if (request.revision.value > revision_) return api::ErrFutureRevision();
  const int64_t revision = request.revision.value > 0 ? request.revision.value : revision_;
  if (revision < shared_->compacted.load()) return api::ErrCompacted();
  CHECK(!limits.cached_only || limits.at_once_bytes == SIZE_MAX) << "the rest of a range must be able to wait";
  if (limits.cached_only && !api::IsSingleKey(request.range_end) && !counts_->is_loaded()) return ErrNotCached();
  bool missed = false;
  const RowSource rows(*engine_, shared_->compacted, revision, limits.cached_only ? &missed : nullptr);
  absl::StatusOr<api::RangeResult> result =
      ReadRange(RangeState{.rows = rows,
                           .counts = *counts_,
                           .newest = Through(revision_),
                           .revision = revision_,
                           .pages = &shared_->pages,
                           .parts = RangeParts{.engine = engine_, .bytes_max = limits.at_once_bytes},
                           .held_bytes_max = limits.held_bytes_max},
                request);
  if (result.ok() && missed) result = ErrNotCached();
  return result;
}

absl::StatusOr<api::RangeSlice> StoreView::Slice(const api::RangeRequest& request, size_t bytes_max) const {
  if (request.revision.value > revision_) return api::ErrFutureRevision();
  const int64_t revision = request.revision.value > 0 ? request.revision.value : revision_;
  if (revision < shared_->compacted.load()) return api::ErrCompacted();  // even if the range is empty
  REGENT_ASSIGN_OR_RETURN(api::RangeSlice slice, ReadSlice(RowSource(*engine_, shared_->compacted, revision),
                                                           Through(revision), request, bytes_max));
  if (revision == revision_ && !api::IsSingleKey(request.range_end)) {
    CheckScan(slice.kvs.count(),
              counts_->CountAtLeast(request.key, slice.next_key.empty() ? request.range_end : slice.next_key));
  }
  return slice;
}

absl::StatusOr<api::HashKvResult> StoreView::HashKv(int64_t at, const std::atomic<bool>& stop) const {
  if (at > revision_) return api::ErrFutureRevision();
  return HashKeyValues(*engine_, shared_->compacted, {.at = at == 0 ? revision_ : at, .current = revision_}, stop);
}

absl::StatusOr<bool> StoreView::Succeeds(const api::TxnRequest& request, const RowSource& rows) const {
  for (const api::Compare& compare : request.compare) {
    REGENT_ASSIGN_OR_RETURN(const bool holds, HoldsAt(compare, rows, Through(revision_)));
    if (!holds) return false;
  }
  return true;
}

absl::StatusOr<api::TxnResult> StoreView::ReadTxnWithin(const api::TxnRequest& request, ReadLimits limits) const {
  api::TxnResult result;
  result.revision.value = revision_;
  if (revision_ < shared_->compacted.load()) return api::ErrCompacted();
  bool missed = false;
  const RowSource rows(*engine_, shared_->compacted, revision_, limits.cached_only ? &missed : nullptr);
  if (HasRanges(request)) {
    if (limits.cached_only && !counts_->is_loaded()) return ErrNotCached();
    REGENT_RETURN_IF_ERROR(CheckWork(request, rows, *counts_, Through(revision_)));
  }
  REGENT_ASSIGN_OR_RETURN(result.succeeded, Succeeds(request, rows));
  if (missed) return ErrNotCached();
  limits.at_once_bytes = SIZE_MAX;
  for (const api::RequestOp& operation : result.succeeded ? request.success : request.failure) {
    const auto* range = std::get_if<api::RangeRequest>(&operation);
    if (range == nullptr) return absl::InvalidArgumentError("a read-only transaction may contain only ranges");
    REGENT_RETURN_IF_ERROR(CheckTxnRevision(range->revision, revision_, shared_->compacted.load()));
    REGENT_ASSIGN_OR_RETURN(api::RangeResult answer, RangeWithin(*range, limits));
    limits.held_bytes_max -= answer.kvs.size_bytes();
    result.responses.emplace_back(std::move(answer));
  }
  return result;
}

absl::StatusOr<EventSlice> StoreView::Events(std::string_view key, std::string_view range_end, api::Revision from,
                                             bool previous, size_t events_max) const {
  return EventsWithin(key, range_end, from, previous, events_max, {});
}

absl::StatusOr<EventSlice> StoreView::EventsWithin(std::string_view key, std::string_view range_end, api::Revision from,
                                                   bool previous, size_t events_max, const EventLimits& limits) const {
  return ReadMissedEvents(*engine_, shared_->compacted,
                          MissedEventsRequest{.key = key,
                                              .range_end = range_end,
                                              .from = from.value,
                                              .through = revision_,
                                              .previous = previous,
                                              .events_max = events_max,
                                              .limits = limits});
}

absl::StatusOr<api::Revision> StoreView::VisitEventKeys(api::Revision from, size_t events_max,
                                                        VisitEventKey visit) const {
  return ReadEventKeys(*engine_, shared_->compacted,
                       {.from = from.value, .through = revision_, .events_max = events_max}, visit);
}

void StoreView::VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view key)> visit) const {
  const std::string prefix = LeaseKeyRow(id, "");
  const std::unique_ptr<RowIterator> link = engine_->Iterate(api::PrefixEnd(prefix), Scope::kRange);
  link->Seek(prefix);
  while (link->Valid() && visit(link->row().substr(prefix.size()))) link->Next();
}

std::shared_ptr<const Rows> StoreView::Freeze() const {
  const auto both = std::make_shared<std::pair<std::shared_ptr<const Engine>, std::unique_ptr<const Rows>>>(
      engine_, engine_->Freeze());
  return {both, both->second.get()};
}

}  // namespace regent::storage
