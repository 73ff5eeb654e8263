// Planted bugs of the watch hub (raft/planted_bug.h). Never set in production.
#pragma once

namespace regent::server {

struct WatchMutants {
  bool progress_ahead_of_events = false;        // a progress notification does not wait for watchers that are behind
  bool skip_event_when_falling_behind = false;  // a watcher that falls behind resumes one revision too late
  bool no_progress_when_idle = false;           // no progress notification without an event since the last one
  bool skip_compacted_events = false;           // a watcher below the compacted revision resumes there, not canceled
  bool search_skips_events = false;             // a search for the next event leaves the watcher behind that event
  bool repeat_revision_on_resume = false;       // a watcher that starts in the past also gets the revision before
  bool leak_watchers_behind = false;            // a watcher that is removed while behind stays in the gauges
  bool private_event_copies = false;            // every watcher that is behind gets its own copy of recent events
  bool snapshot_skips_events = false;           // watchers miss the events that an installed snapshot skipped
  bool snapshot_forgets_starts = false;         // after a snapshot, watchers with a future start begin at once
};

}  // namespace regent::server
