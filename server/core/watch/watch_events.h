// Batches of events as the watch loop handles them. Each event is encoded at most once in each of its two forms, with
// and without the previous value. Recent batches are kept, so that a watcher that is almost up to date needs no read of
// the engine.
#pragma once

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/core/watch/watcher.h"
#include "storage/mvcc/events.h"

namespace regent::server {

// A batch and its encoded forms. Owner: the watch loop.
class WatchEvents {
 public:
  explicit WatchEvents(std::shared_ptr<const storage::EventBatch> batch)
      : batch_(std::move(batch)), encoded_(batch_->events.size()) {}

  const storage::EventBatch& batch() const { return *batch_; }

  // True if the event can be sent to a watcher that wants the previous value: the value is known, or there is none.
  static bool PreviousKnown(const storage::Event& event) { return event.previous_known || event.created; }

  const api::SharedBytes& Encoded(size_t position, bool prev_kv);

 private:
  struct Forms {
    api::SharedBytes plain, with_previous;
  };
  std::shared_ptr<const storage::EventBatch> batch_;
  std::vector<Forms> encoded_;
};

api::SharedBytes EncodeEvent(const storage::Event& event, bool prev_kv);

// The latest batches, up to the hub's revision and without a gap. They span at most kSpan, so a moderate load keeps few.
class RecentEvents {
 public:
  static constexpr Duration kSpan = std::chrono::seconds(10);

  RecentEvents(size_t events_max, size_t bytes_max) : events_max_(events_max), bytes_max_(bytes_max) {}

  void Add(std::shared_ptr<WatchEvents> events, MonotonicTime now);

  void Clear() { batches_.clear(), added_.clear(), events_ = bytes_ = 0; }

  // True if no event from revision `from` on is missing.
  bool Cover(api::Revision from) const;

  // Appends the events that `interest` wants from revision `from` on. As in etcd, and as in reads of the store, the
  // previous value is omitted if the revision before the event's is compacted. Returns false if a wanted previous value
  // is not known; `into` must not be used then.
  bool Collect(const WatchInterest& interest, api::Revision from, api::Revision compacted,
               std::vector<ReadyEvent>& into) const;

 private:
  const size_t events_max_;
  const size_t bytes_max_;
  std::deque<std::shared_ptr<WatchEvents>> batches_;
  std::deque<MonotonicTime> added_;  // of each of them
  size_t events_ = 0;
  size_t bytes_ = 0;
};

}  // namespace regent::server
