// The View that the state machine publishes: a revision, the key counts at that revision, and the engine. It is
// immutable because its reads ignore rows above its revision. The compacted revision is shared by all views and may
// increase.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "storage/engine/engine.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/key_counts.h"
#include "storage/mvcc/ranges.h"
#include "storage/mvcc/row_source.h"
#include "storage/mvcc/view.h"

namespace regent::storage {

// State that all views of one state machine share.
struct SharedState {
  std::atomic<int64_t> compacted{-1};  // as in Counters
  PageCounts pages;
};

class StoreView final : public View {
 public:
  StoreView(std::shared_ptr<const Engine> engine, std::shared_ptr<SharedState> shared,
            std::shared_ptr<const CountTree> counts, const Counters& counters, int64_t logical_bytes);

  api::Revision revision() const override { return {revision_}; }
  api::Revision compacted() const override;
  int64_t logical_size() const override { return size_; }
  int64_t logical_size_in_use() const override { return size_; }
  uint64_t applied_index() const override { return applied_index_; }

  absl::StatusOr<api::RangeResult> Range(const api::RangeRequest& request) const override {
    return RangeWithin(request, {});
  }
  absl::StatusOr<api::RangeResult> RangeWithin(const api::RangeRequest& request, ReadLimits limits) const override;
  absl::StatusOr<api::RangeSlice> Slice(const api::RangeRequest& request, size_t bytes_max) const override;
  absl::StatusOr<api::HashKvResult> HashKv(int64_t at, const std::atomic<bool>& stop) const override;
  absl::StatusOr<api::TxnResult> ReadTxn(const api::TxnRequest& request) const override {
    return ReadTxnWithin(request, {});
  }
  absl::StatusOr<api::TxnResult> ReadTxnWithin(const api::TxnRequest& request, ReadLimits limits) const override;
  absl::StatusOr<EventSlice> Events(std::string_view key, std::string_view range_end, api::Revision from, bool previous,
                                    size_t events_max) const override;
  absl::StatusOr<EventSlice> EventsWithin(std::string_view key, std::string_view range_end, api::Revision from,
                                          bool previous, size_t events_max, const EventLimits& limits) const override;
  absl::StatusOr<api::Revision> VisitEventKeys(api::Revision from, size_t events_max,
                                               VisitEventKey visit) const override;
  void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view key)> visit) const override;
  std::shared_ptr<const Rows> Freeze() const override;

  const Engine& engine() const { return *engine_; }

 private:
  absl::StatusOr<bool> Succeeds(const api::TxnRequest& request, const RowSource& rows) const;

  const std::shared_ptr<const Engine> engine_;
  const std::shared_ptr<SharedState> shared_;
  const std::shared_ptr<const CountTree> counts_;
  const int64_t revision_;
  const int64_t size_;
  const uint64_t applied_index_;
};

}  // namespace regent::storage
