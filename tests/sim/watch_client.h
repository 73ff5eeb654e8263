// A client with one watch stream. It checks every message against the true history (truth.h) when it arrives:
//
//   * A watcher receives exactly the events in its range, from its start revision on, in order and with the right
//     bytes. No revision is split over two messages.
//   * A progress notification for revision R arrives only after all events up to R. This applies to the watcher that it
//     names, or to all watchers of the stream. A watcher that starts above R never receives one.
//   * A watcher is cancelled because of a compaction only if it still needs a revision below the compacted one.
//   * When the system is idle, no event is missing, and a request for progress is answered within a second.
//
// After a power loss, the client opens a new stream and resumes every watcher after the last event received, like
// etcd's client.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "server/app/node.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/truth.h"

namespace regent::sim {

struct WatchCounters {
  uint64_t created = 0, cancelled = 0, compacted = 0, resumed = 0, events = 0, previous = 0, catch_ups = 0;
  uint64_t progress_asked = 0, progress_answered = 0, progress_periodic = 0, full = 0;
  uint64_t from_compacted = 0;
};

class WatchClient {
 public:
  WatchClient(Loop& loop, uint64_t seed, size_t sink_bytes_max, Truth& truth, Verdict& verdict,
              WatchCounters& counters);
  ~WatchClient();

  // The node has started: opens the stream and resumes the watchers.
  void Connect(server::Node& node);
  // The node is gone, together with all undelivered messages.
  void Disconnect();
  bool connected() const { return stream_ != nullptr; }

  // One random action.
  void Act();
  // REQUIRES: connected, and all events delivered.
  void CheckComplete();
  void AskForProgress();
  void CheckProgress();

 private:
  class Sink;
  struct Watcher {
    server::WatchInterest interest;
    bool progress_notify = false;
    int64_t start = 0;    // as requested; 0: from now on
    int64_t next = 0;     // the next revision of interest; 0: unknown until created
    size_t position = 0;  // in the truth's events; earlier events are done
    bool created = false;
  };

  void CreateRandom();
  void SendCreate(int64_t id, Watcher& watcher);
  void Handle(const api::WatchMessage& message);
  void HandleEvents(Watcher& watcher, const api::WatchMessage& message);
  std::string WhatCame(const Watcher& watcher, const std::string& bytes) const;
  void HandleProgress(Watcher& watcher, int64_t revision);
  // The next event that the watcher must receive; null: none yet.
  const storage::Event* NextWanted(Watcher& watcher) const;
  bool SameBytes(const storage::Event& event, const Watcher& watcher, const std::string& bytes);
  std::string RandomKey();

  Loop& loop_;
  std::mt19937_64 random_;
  const size_t sink_bytes_max_;
  Truth& truth_;
  Verdict& verdict_;
  WatchCounters& counters_;
  std::shared_ptr<Sink> sink_;
  std::unique_ptr<api::WatchStream> stream_;
  std::map<int64_t, Watcher> watchers_;
  int64_t last_id_ = 0;
  bool progress_due_ = false;
};

}  // namespace regent::sim
