// Protects the segment files of a running member's Raft log from cleanup jobs, which may mistake them for text logs and
// delete or truncate them.
//
// The keeper looks once a second for segments that were deleted or truncated. The log's writer would never notice the
// loss, and the next start would fail, perhaps on all machines at once. But the running member still has every entry in
// its store or in memory. So the keeper continues the log in a new segment, flushes the store, and releases the lost
// segments. The member keeps its ID and its vote.
//
// Owner: the log loop.
#pragma once

#include <functional>
#include <string>

#include "server/base/runtime/loop.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

class LogKeeper {
 public:
  // Everything must outlive the keeper. Stop the loops before it is destroyed.
  struct Parts {
    NodeStorage& storage;
    Loop &log_loop, &background;
    std::function<void(const std::string& why)> on_fatal;  // the log has failed, and the process must end
    NodeMutants mutants;                                   // deliberate bugs, for tests
  };

  explicit LogKeeper(Parts parts) : parts_(std::move(parts)) {}

  // Starts the periodic check. From any thread.
  void Start() { CheckLater(); }
  // Checks for lost segments a last time, after an orderly stop. REQUIRES: the loops have ended.
  void Finish();

 private:
  void CheckLater();
  void Check();
  void ReplaceLost();
  bool Succeeds(const absl::Status& status);

  const Parts parts_;
  storage::LogStore& log_ = *parts_.storage.log;
  std::string lost_;  // the segment that is being replaced
  bool is_flushing_ = false;
};

}  // namespace regent::server
