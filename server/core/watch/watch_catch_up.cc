// How a watcher that is behind becomes live again.
//
// Example of a watcher that catches up under load:
//   1. The hub is at revision 900, the watcher's cursor at 100. Jobs read from 100 on, in slices, from the view at 900.
//   2. The last slice comes back with next = 901. Meanwhile the hub has reached 907.
//   3. The recent batches reach back to 800, so the watch loop takes the events 901 to 907 from there, without another
//      read. The watcher enters the matcher at 907, and its next delivery begins at 908.
#include <algorithm>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/core/watch/watch_hub.h"

namespace regent::server {

// The result of a job. Its events were filtered and encoded on the pool.
struct WatchHub::Slice {
  absl::Status status;
  std::vector<ReadyEvent> events;
  size_t bytes = 0;
  api::Revision next;
  Duration took{};
};

void WatchHub::BecomeLive(Watcher& watcher) {
  CHECK(watcher.place == Watcher::Place::kBehind && watcher.next > revision_)
      << "watcher " << watcher.serial << " next " << watcher.next.value << " hub " << revision_.value;
  watcher.place = Watcher::Place::kLive;
  watcher.slice_rows = options_.slice_rows_min;
  matcher_.Add(watcher);
  metrics_.debugging_mvcc_slow_watcher_total.Add(-1);
}

void WatchHub::BecomeBehind(Watcher& watcher, api::Revision cursor) {
  CHECK(watcher.place == Watcher::Place::kLive) << "watcher " << watcher.serial;
  matcher_.Remove(watcher);
  watcher.place = Watcher::Place::kBehind;
  watcher.next = cursor;
  watcher.found = false;
  metrics_.debugging_mvcc_slow_watcher_total.Add(1);
  CatchUp(watcher);
}

// Takes the next step for a watcher that is behind. May remove the watcher.
void WatchHub::CatchUp(Watcher& watcher) {
  if (watcher.reading || watcher.queued) return;
  if (watcher.next > revision_) return BecomeLive(watcher);
  if (Full(*watcher.stream)) return;  // Drained will continue here
  if (CatchUpFromRecent(watcher)) return;
  if (PLANTED(mutants_.skip_compacted_events)) watcher.next = std::max(watcher.next, view_->compacted());
  if (watcher.next < view_->compacted()) return CancelCompacted(watcher);
  SliceRequest request{.interest = watcher.interest, .from = watcher.next, .rows = watcher.slice_rows};
  if (PLANTED(mutants_.private_event_copies)) request.rows += watcher.serial;
  if (const std::shared_ptr<const Slice> kept = Kept(request)) return TakeSlice(watcher, *kept);
  watcher.queued = true;
  std::vector<uint64_t>& watchers = catch_up_watchers_[request];
  watchers.push_back(watcher.serial);
  if (watchers.size() == 1) (watcher.found ? read_queue_ : search_queue_).push_back(std::move(request));
  StartJobs();
}

// Returns true if nothing is left to do now: the watcher is live, or its sink is full.
bool WatchHub::CatchUpFromRecent(Watcher& watcher) {
  if (!recent_.Cover(watcher.next)) return false;
  std::vector<ReadyEvent> events;
  if (!recent_.Collect(watcher.interest, watcher.next, view_->compacted(), events)) return false;
  if (PLANTED(mutants_.private_event_copies)) {
    for (ReadyEvent& event : events) event.bytes = std::make_shared<const std::string>(*event.bytes);
  }
  const MonotonicTime start = loop_.Now();
  const bool all = Send(watcher, events, revision_);
  CountSends(start);
  if (!all) return true;
  watcher.next = api::Revision{revision_.value + 1};
  BecomeLive(watcher);
  return true;
}

void WatchHub::StartJobs() {
  while (jobs_running_ < options_.catch_up_jobs_max && !(read_queue_.empty() && search_queue_.empty())) {
    searched_last_ = !search_queue_.empty() && (read_queue_.empty() || !searched_last_);
    if (searched_last_ && search_queue_.size() > 1) {
      StartSearch();
      continue;
    }
    std::deque<SliceRequest>& queue = searched_last_ ? search_queue_ : read_queue_;
    SliceRequest request = std::move(queue.front());
    queue.pop_front();
    StartRead(std::move(request));
  }
}

// The watchers that wait for this request and still exist. A job begins to work for them.
std::vector<uint64_t> WatchHub::TakeWaiting(const SliceRequest& request) {
  std::vector<uint64_t> serials = std::move(catch_up_watchers_.extract(request).mapped());
  std::erase_if(serials, [this](uint64_t serial) { return !watchers_.contains(serial); });
  for (const uint64_t serial : serials) {
    watchers_.at(serial)->queued = false;
    watchers_.at(serial)->reading = true;
  }
  return serials;
}

void WatchHub::StartRead(SliceRequest request) {
  std::vector<uint64_t> serials = TakeWaiting(request);
  if (serials.empty()) return;
  ++jobs_running_;
  pool_.Post([this, view = view_, request = std::move(request), serials = std::move(serials)]() mutable {
    const MonotonicTime start = pool_.Now();
    auto slice = std::make_shared<Slice>(ReadSlice(*view, request));
    slice->took = pool_.Now() - start;
    view = nullptr;
    loop_.Post([this, request = std::move(request), serials = std::move(serials), slice = std::move(slice)] {
      OnSlice(request, serials, slice);
    });
  });
}

void WatchHub::StartSearch() {
  std::vector<SoughtEvent> sought;
  std::vector<std::vector<uint64_t>> serials;  // of the watchers for each one
  for (; !search_queue_.empty() && sought.size() < options_.searches_max; search_queue_.pop_front()) {
    SliceRequest& request = search_queue_.front();
    std::vector<uint64_t> waiting = TakeWaiting(request);
    if (waiting.empty()) continue;
    serials.push_back(std::move(waiting));
    sought.push_back({.interest = std::move(request.interest), .next = request.from});
  }
  if (sought.empty()) return;
  ++jobs_running_;
  pool_.Post([this, view = view_, sought = std::move(sought), serials = std::move(serials)]() mutable {
    const MonotonicTime start = pool_.Now();
    FindNextEvents(*view, options_.slice_rows_max, sought);
    const Duration took = pool_.Now() - start;
    view = nullptr;
    loop_.Post([this, sought = std::move(sought), serials = std::move(serials), took] {
      OnSearched(sought, serials);
      EndJob(took);
    });
  });
}

WatchHub::Slice WatchHub::ReadSlice(const storage::View& view, const SliceRequest& request) const {
  const WatchInterest& interest = request.interest;
  Slice slice;
  const storage::EventLimits limits{
      .no_put = interest.no_put, .no_delete = interest.no_delete, .revision_bytes_max = options_.revision_bytes_max};
  absl::StatusOr<storage::EventSlice> read =
      view.EventsWithin(interest.key, interest.range_end, request.from, interest.prev_kv, request.rows, limits);
  if (!read.ok()) {
    slice.status = read.status();
    return slice;
  }
  slice.next = read->next;
  if (read->events == nullptr) return slice;
  for (const storage::Event& event : read->events->events) {
    if (!interest.Wants(event)) continue;
    slice.events.push_back({event.revision, EncodeEvent(event, interest.prev_kv)});
    slice.bytes += slice.events.back().bytes->size();
  }
  return slice;
}

void WatchHub::OnSlice(const SliceRequest& request, const std::vector<uint64_t>& serials,
                       std::shared_ptr<const Slice> slice) {
  if (slice->status.ok()) Keep(request, slice);
  for (const uint64_t serial : serials) {
    if (const auto found = watchers_.find(serial); found != watchers_.end()) TakeSlice(*found->second, *slice);
  }
  EndJob(slice->took);
}

void WatchHub::OnSearched(const std::vector<SoughtEvent>& sought, const std::vector<std::vector<uint64_t>>& serials) {
  for (size_t i = 0; i < sought.size(); ++i) {
    for (const uint64_t serial : serials[i]) {
      const auto watcher = watchers_.find(serial);
      if (watcher == watchers_.end()) continue;
      watcher->second->reading = false;
      watcher->second->next = sought[i].next;
      watcher->second->found = sought[i].found;
      if (PLANTED(mutants_.search_skips_events) && sought[i].found) ++watcher->second->next.value;
      CatchUp(*watcher->second);
    }
  }
}

// The next job starts after a pause as long as this one took, so that writes come in between.
void WatchHub::EndJob(Duration took) {
  const auto end = [this] {
    --jobs_running_;
    StartJobs();
  };
  if (took == Duration::zero()) return end();
  loop_.PostAfter(took, end);
}

// History does not change, so a kept slice stays correct. If it ended at the newest revision, there may be later events
// by now, which the next step finds. Watchers that need compacted events are canceled before they look here.
void WatchHub::Keep(const SliceRequest& request, std::shared_ptr<const Slice> slice) {
  kept_bytes_ += slice->bytes;
  kept_slices_.emplace_back(request, std::move(slice));
  while (kept_slices_.size() > options_.kept_slices_max || kept_bytes_ > options_.kept_bytes_max) {
    kept_bytes_ -= kept_slices_.front().second->bytes;
    kept_slices_.pop_front();
  }
}

std::shared_ptr<const WatchHub::Slice> WatchHub::Kept(const SliceRequest& request) const {
  for (const auto& [kept, slice] : kept_slices_) {
    if (kept == request) return slice;
  }
  return nullptr;
}

// The events are shared with the other watchers that need this slice. May remove the watcher.
void WatchHub::TakeSlice(Watcher& watcher, const Slice& slice) {
  watcher.reading = false;
  if (slice.status == api::ErrCompacted()) return CancelCompacted(watcher);
  if (slice.status == api::ErrResponseTooLarge()) return CancelTooLarge(watcher);
  CHECK(slice.status.ok()) << slice.status;
  CHECK_GT(slice.next.value, watcher.next.value) << "a catch-up read made no progress";
  if (slice.bytes > options_.slice_bytes_max) {
    watcher.slice_rows = std::max(options_.slice_rows_min, watcher.slice_rows / 2);
  } else if (slice.bytes < options_.slice_bytes_max / 4) {
    watcher.slice_rows = std::min(options_.slice_rows_max, watcher.slice_rows * 2);
  }
  watcher.found = !slice.events.empty();  // where there are some, there are often more
  std::vector<ReadyEvent> events = slice.events;
  const MonotonicTime start = loop_.Now();
  if (Send(watcher, events, revision_)) watcher.next = slice.next;
  CountSends(start);
  CatchUp(watcher);
}

// Continues with all watchers of the stream that wait for the sink. The one that is furthest behind comes first. Otherwise,
// a busy watcher could fill the sink again and again, and the others would get nothing.
void WatchHub::Drained(uint64_t serial) {
  WatchStreamState* stream = Find(serial);
  if (stream == nullptr) return;
  std::vector<std::pair<api::Revision, uint64_t>> behind;
  for (const auto& [id, watcher] : stream->watchers) {
    if (watcher->place == Watcher::Place::kBehind) behind.emplace_back(watcher->next, watcher->serial);
  }
  std::sort(behind.begin(), behind.end());
  for (const auto& [next, waiting] : behind) {
    if (const auto found = watchers_.find(waiting); found != watchers_.end()) CatchUp(*found->second);
  }
}

}  // namespace regent::server
