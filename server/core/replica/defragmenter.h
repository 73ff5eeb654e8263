// Returns the disk space of purged revisions to the file system: when a client calls Defragment, and by itself when that is
// worth the writes. Otherwise the store frees space only as further writes cause compactions, which a full disk prevents.
// Requests are served meanwhile.
//
// Owner: the apply loop. The work runs on the background pool.
#pragma once

#include <cstdint>
#include <memory>
#include <variant>
#include <vector>

#include "server/core/replica/log_driver.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/purger.h"

namespace regent::server {

struct StoreSizes {
  storage::EngineSpace::Use disk;
  int64_t logical_bytes = 0;
  int64_t freed_bytes = 0;  // logical bytes that compactions have freed since the last defragmentation
};

// A defragmentation writes up to all live data. So it must free much more than that, or an eighth if space is short.
bool IsWorthDefragmenting(const StoreSizes& sizes);

class Defragmenter {
 public:
  Defragmenter(const NodeSeams& seams, Purger& purger, LogDriver& log) : seams_(seams), purger_(purger), log_(log) {}

  // Call it before the first entry is applied.
  void Start();
  // `done` runs, on any loop, when everything that was compacted before the call has left the disk.
  void Request(api::Done<std::monostate> done);
  // Fails the requests, and ends the store's waiting for space.
  void Stop();

 private:
  void CheckLater();
  void Check();
  void FollowStore();
  void Run();
  void Finish(const absl::Status& status, MonotonicTime begun);

  const NodeSeams& seams_;
  Purger& purger_;
  LogDriver& log_;
  std::weak_ptr<storage::EngineSpace> space_;  // of the store that `sizes_` describes
  StoreSizes sizes_;
  std::vector<api::Done<std::monostate>> waiting_;  // for the next run
  std::vector<api::Done<std::monostate>> served_;   // by this run
  int64_t freeing_bytes_ = 0;                       // the part of sizes_.freed_bytes that this run covers
  MonotonicTime retry_at_;                          // after a failed run, no automatic one starts earlier
  bool running_ = false;
  bool stopped_ = false;
};

}  // namespace regent::server
