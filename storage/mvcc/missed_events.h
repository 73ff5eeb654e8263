// Reads past events back from the event index, for watchers that missed them. The index rows are in the order of
// revisions; each names the key and the version that the event replaced.
#pragma once

#include <atomic>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/row_source.h"
#include "storage/mvcc/view.h"

namespace regent::storage {

struct MissedEventsRequest {
  std::string_view key;
  std::string_view range_end;  // as encoded in etcd's API
  int64_t from = 0;
  int64_t through = 0;    // the revision of the view
  bool previous = false;  // whether to include previous values
  size_t events_max = 0;
  EventLimits limits = {};
};

// ErrCompacted if `from` is below the compacted revision, even if the compaction happens during the read.
absl::StatusOr<EventSlice> ReadMissedEvents(const Engine& engine, const std::atomic<int64_t>& compacted,
                                            const MissedEventsRequest& request);

// The same for View::VisitEventKeys. Of the request, it uses `from`, `through` and `events_max`.
absl::StatusOr<api::Revision> ReadEventKeys(const Engine& engine, const std::atomic<int64_t>& compacted,
                                            const MissedEventsRequest& request, View::VisitEventKey visit);

}  // namespace regent::storage
