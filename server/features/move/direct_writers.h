// Detects clients that bypass Regent and write directly to the old server (etcd or kine, the *source*) during a live
// move, an online migration. Such clients must be pointed at Regent before the switch, or their writes would fail or
// get lost.
//
// The leader sees every put in its watch of the source, and Regent's members report the revisions of the puts that they
// have forwarded. A put that no member reports within kGrace is *direct*. A forwarded put whose response was lost
// therefore counts as direct, too. Deletes are ignored, because the expiry of leases also causes deletes.
//
// The class reads no clock. Threads: one at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/runtime/loop.h"

namespace regent::server {

// The status and the reports keep at most this many bytes of a key.
inline constexpr size_t kShownKeyBytes = 200;

class DirectWriters {
 public:
  static constexpr Duration kGrace = std::chrono::seconds(3);

  struct Put {
    int64_t revision = 0;
    std::string key;   // the first kShownKeyBytes of the key
    MonotonicTime at;  // when the leader saw the put
  };

  // Starts the detection: until Pause, the caller passes every put above `revision` to OnPut. Does nothing if the
  // detection already runs.
  void Watch(int64_t revision, MonotonicTime now);
  void Pause();
  std::optional<MonotonicTime> watched_since() const { return since_; }  // nullopt: the detection is paused

  // Records a put that the watch of the source has shown. Revisions must not decrease.
  void OnPut(int64_t revision, std::string_view key, MonotonicTime now);
  // Records a member's report that it has forwarded the put of this revision. May come before or after OnPut.
  void OnForwarded(int64_t revision);
  // Counts the puts that have stayed unreported for kGrace as direct. Returns the last direct put of up to five keys,
  // newest first. With more keys, those that identify a Kubernetes API server are kept in preference.
  const std::vector<Put>& Evaluate(MonotonicTime now);

 private:
  std::optional<MonotonicTime> since_;
  int64_t seen_ = 0;             // the newest revision that the watch has shown
  std::set<int64_t> forwarded_;  // reported revisions above seen_
  std::map<int64_t, Put> unreported_;
  std::vector<Put> direct_;
};

}  // namespace regent::server
