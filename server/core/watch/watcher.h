// One watcher and one stream, as WatchHub keeps them. Plain data, owned by the watch loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/free_memory.h"
#include "api/contract/key_range.h"
#include "api/contract/types.h"
#include "api/service/backend.h"
#include "server/base/runtime/client_memory.h"
#include "server/base/runtime/loop.h"
#include "storage/mvcc/events.h"

namespace regent::server {

// An encoded event, shared by all watchers that receive it.
struct ReadyEvent {
  api::Revision revision;
  api::SharedBytes bytes;
};

struct WatchStreamState;

// What a watcher wants. Immutable; catch-up jobs have a copy.
struct WatchInterest {
  std::string key;        // never empty
  std::string range_end;  // as in the request
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;

  bool operator==(const WatchInterest&) const = default;
  template <typename H>
  friend H AbslHashValue(H hash, const WatchInterest& interest) {
    return H::combine(std::move(hash), interest.key, interest.range_end, interest.prev_kv, interest.no_put,
                      interest.no_delete);
  }

  bool Wants(const storage::Event& event) const {
    const bool put = event.type == storage::Event::Type::kPut;
    return put ? !no_put : !no_delete;
  }
  bool Covers(std::string_view candidate) const { return api::RangeContains(key, range_end, candidate); }
};

struct Watcher {
  // kLive: in the matcher. Every event up to the hub's revision (and from `next` on) was given to the sink.
  // kBehind: every event below `next` was given to the sink. The later ones are read from the history.
  enum class Place : uint8_t { kLive, kBehind };

  uint64_t serial = 0;  // never reused by the hub
  WatchStreamState* stream = nullptr;
  int64_t id = 0;
  WatchInterest interest;
  bool fragment = false;
  bool progress_notify = false;
  api::Revision start;  // as requested; 0: from now on

  Place place = Place::kBehind;
  api::Revision next;     // events below it are not sent (any more)
  bool queued = false;    // waiting for a catch-up job
  bool reading = false;   // a catch-up job is running
  bool found = false;     // there probably is an event at `next`, so searching for one is no use
  bool quiet = true;      // no event since the last tick of the progress timer
  bool dropping = false;  // falls behind at the end of this delivery, and gathers no more events
  size_t slice_rows = 0;  // rows of the event index that the next job reads

  std::vector<ReadyEvent> gathered;  // events to send in the current delivery
  size_t gathered_bytes = 0;

  size_t slot = 0;  // index in its group of the matcher
  ClientMemory::Share memory;

  // Keeps the memory for a few events, as in most deliveries. After a burst, ten thousand watchers would hold a gigabyte.
  void ClearGathered() {
    if (gathered.capacity() > kGatheredKeptMax) FreeMemory(gathered);
    gathered.clear();
    gathered_bytes = 0;
  }
  static constexpr size_t kGatheredKeptMax = 16;
};

struct WatchStreamState {
  uint64_t serial = 0;
  std::shared_ptr<api::WatchSink> sink;
  std::map<int64_t, std::unique_ptr<Watcher>> watchers;  // by id
  int64_t next_id = 0;
  Loop::TimerId progress_timer = Loop::TimerId::kNone;
  // Set while watchers wait for the sink to drain. The engine's threads check it first, so that a drained sink costs
  // nothing when no watcher waits.
  std::shared_ptr<std::atomic<bool>> wants_drained = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace regent::server
