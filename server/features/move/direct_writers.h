// Finds clients that still write to the source directly: a put that no member reports within kGrace has not been forwarded. So a
// forwarded put whose response was lost counts, too. Deletes do not, because the expiry of leases makes them.
//
// It reads no clock. Threads: one at a time.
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

inline constexpr size_t kShownKeyBytes = 200;

class DirectWriters {
 public:
  static constexpr Duration kGrace = std::chrono::seconds(3);

  struct Put {
    int64_t revision = 0;
    std::string key;  // its first kShownKeyBytes
    MonotonicTime at;
  };

  // All puts above `revision` will be shown, until Pause. Does nothing if it watches already.
  void Watch(int64_t revision, MonotonicTime now);
  void Pause();
  std::optional<MonotonicTime> watched_since() const { return since_; }

  void OnPut(int64_t revision, std::string_view key, MonotonicTime now);  // revisions do not fall
  void OnForwarded(int64_t revision);
  // The last direct put of a few keys, newest first.
  const std::vector<Put>& Evaluate(MonotonicTime now);

 private:
  std::optional<MonotonicTime> since_;
  int64_t seen_ = 0;
  std::set<int64_t> forwarded_;  // above seen_
  std::map<int64_t, Put> unreported_;
  std::vector<Put> direct_;
};

}  // namespace regent::server
