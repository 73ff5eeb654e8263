// Looks after the files of a running member's log, which other programs on the machine may take for text logs.
//
// It renames the segments once no member can go back to a version that needs their former suffix (storage/log/log_folder.h).
//
// Once a second, it also looks for segments that were deleted or truncated. The log's writer would never notice that, and the next
// start would fail, perhaps on all machines at once. But the running member still has every entry in its store or in memory. So it
// continues in a new segment, flushes the store, and releases the lost segments. It keeps its ID and its vote.
//
// Owner: the log loop.
#pragma once

#include <cstdint>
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
    Loop &log_loop, &apply_loop, &background;
    std::function<uint8_t()> command_format;               // of the cluster
    std::function<void(const std::string& why)> on_fatal;  // the log has failed
    NodeMutants mutants;
  };

  explicit LogKeeper(Parts parts) : parts_(std::move(parts)) {}

  // From any thread.
  void Start() { CheckLater(); }
  // A last look, after an orderly stop. REQUIRES: the loops have ended.
  void Finish();

 private:
  enum class Renaming : uint8_t { kPending, kInProgress, kDone };

  void CheckLater();
  void Check();
  void ReplaceLost();
  void Rename();
  bool Succeeds(const absl::Status& status);

  const Parts parts_;
  storage::LogStore& log_ = *parts_.storage.log;
  std::string lost_;  // the segment that is being replaced
  bool is_flushing_ = false;
  Renaming renaming_ = Renaming::kPending;
};

}  // namespace regent::server
