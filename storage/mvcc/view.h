// An immutable state of the store at one revision, for readers on any thread. A View keeps everything alive that it
// needs, at no cost to the writer. It answers requests at its own revision and at older ones, down to the compacted
// revision at the time of the read: a compaction after the creation of the view applies to it, too.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "storage/mvcc/events.h"

namespace regent::storage {

class Rows;

// A part of the events that a watcher has missed.
struct EventSlice {
  std::shared_ptr<const EventBatch> events;  // matching events of complete revisions, ascending; may be null
  api::Revision next;                        // where the next slice starts; above the view's revision: caught up
};

// Bounds the memory of a read of events.
struct EventLimits {
  bool no_put = false;     // these events are not read, and do not count
  bool no_delete = false;  // likewise
  // A slice ends before a revision whose events take more memory. If it is the first one: ErrResponseTooLarge.
  size_t revision_bytes_max = SIZE_MAX;
};

// Ends a read with ReadLimits::cached_only. Clients never see it.
inline constexpr char kNotCachedText[] = "the read would wait for the disk";
inline absl::Status ErrNotCached() { return absl::UnavailableError(kNotCachedText); }
// Unlike a comparison with ErrNotCached(), it allocates nothing.
inline bool IsNotCached(const absl::Status& status) {
  return absl::IsUnavailable(status) && status.message() == kNotCachedText;
}

// Bounds the memory and the time of a read.
struct ReadLimits {
  size_t at_once_bytes = SIZE_MAX;   // a range in key order leaves further key-values to the result's `rest`
  size_t held_bytes_max = SIZE_MAX;  // a read that must hold more key-values fails with ErrResponseTooLarge
  bool cached_only = false;          // a read that needs the disk fails with ErrNotCached; REQUIRES: no `at_once_bytes`
};

class View {
 public:
  virtual ~View() = default;

  virtual api::Revision revision() const = 0;
  virtual api::Revision compacted() const = 0;  // the current value, which may be above revision(); 0: never compacted
  virtual int64_t logical_size() const = 0;     // bytes of live rows, history and leases, as the quota counts them
  virtual int64_t logical_size_in_use() const = 0;  // the same without rows that wait for the purge
  virtual uint64_t applied_index() const = 0;

  // Errors: ErrCompacted, ErrFutureRevision. REQUIRES: the key range is valid. A request for the current revision (0)
  // fails with ErrCompacted if a compaction has passed this view. Then retry with the newest view of the state machine,
  // which is never below the compacted revision.
  virtual absl::StatusOr<api::RangeResult> Range(const api::RangeRequest& request) const = 0;

  // Like Range, within `limits`. A view may also ignore them.
  virtual absl::StatusOr<api::RangeResult> RangeWithin(const api::RangeRequest& request, ReadLimits /*limits*/) const {
    return Range(request);
  }

  // The keys from request.key to request.range_end in order, at request.revision (0: this view's). Returns at most
  // request.limit keys and about `bytes_max` bytes, but at least one key. Ignores the sort, filters, `count_only` and
  // `serializable`. Errors: ErrCompacted, ErrFutureRevision.
  virtual absl::StatusOr<api::RangeSlice> Slice(const api::RangeRequest& request, size_t bytes_max) const = 0;

  // etcd's HashKV at revision `at` (0: this view's), see hash_kv.h. Reads the whole store at least once, which takes
  // seconds for millions of keys. Errors: ErrCompacted, ErrFutureRevision; ErrStopped soon after `stop` is set.
  virtual absl::StatusOr<api::HashKvResult> HashKv(int64_t at, const std::atomic<bool>& stop) const = 0;

  // Evaluates all compares and ranges at this view's revision. REQUIRES: the chosen branch contains only ranges.
  // ErrTooMuchWork: see txn_work.h.
  virtual absl::StatusOr<api::TxnResult> ReadTxn(const api::TxnRequest& request) const = 0;
  // The same, with `held_bytes_max` for all ranges together, and without `at_once_bytes`.
  virtual absl::StatusOr<api::TxnResult> ReadTxnWithin(const api::TxnRequest& request, ReadLimits /*limits*/) const {
    return ReadTxn(request);
  }

  // The events of the keys in [key, range_end) from revision `from` on, with previous values if `previous` is set.
  // `range_end` is encoded as in etcd's API. Reads about `events_max` rows of the event index, fewer if the events are
  // large, and always complete revisions, at least one. ErrCompacted if `from` is below the compacted revision.
  virtual absl::StatusOr<EventSlice> Events(std::string_view key, std::string_view range_end, api::Revision from,
                                            bool previous, size_t events_max) const = 0;
  // The same, within `limits`.
  virtual absl::StatusOr<EventSlice> EventsWithin(std::string_view key, std::string_view range_end, api::Revision from,
                                                  bool previous, size_t events_max,
                                                  const EventLimits& /*limits*/) const {
    return Events(key, range_end, from, previous, events_max);
  }

  // Calls `visit` with the revision and the key of every event from revision `from` on, in order. Ends with the revision in
  // which `visit` returned false, or in which about `events_max` rows of the event index were read. Returns the next
  // revision. ErrCompacted if `from` is below the compacted revision.
  using VisitEventKey = absl::FunctionRef<bool(api::Revision revision, std::string_view key)>;
  virtual absl::StatusOr<api::Revision> VisitEventKeys(api::Revision from, size_t events_max,
                                                       VisitEventKey visit) const = 0;

  // Visits the keys of a lease in ascending order, until `visit` returns false. Links between leases and keys have no history, so
  // these are the newest ones that were written, and may be ahead of this view.
  virtual void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view key)> visit) const = 0;

  // As Engine::Freeze, so the rows may be newer than this view. The result keeps the engine alive.
  virtual std::shared_ptr<const Rows> Freeze() const { return nullptr; }
};

// One slice of the purge. PlanPurge creates it, RunPurge executes it.
struct PurgePlan {
  uint64_t generation = 0;                  // of the engine that the plan was made for
  std::vector<std::string> rows;            // rows to delete
  std::vector<std::string> tombstone_keys;  // the keys of the tombstones among them
  api::Revision purged_through;             // the progress after this slice
  std::string progress;                     // the same as the value of the progress row
};

}  // namespace regent::storage
