// Keeps the member file of a running node up to date. It also writes the file and the key again if they are damaged.
//
// Thread-safe. All functions wait for the disk.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

class MemberFileKeeper {
 public:
  struct Seen {
    std::vector<api::Member> members;
    bool healing = false;
    std::set<std::string> interfaces;
    std::vector<raft::TermRun> terms = {};
    std::vector<api::Member> spares = {};
    KnownHistory history = {};
  };

  // `storage` must outlive the keeper.
  MemberFileKeeper(const Settings& settings, const NodeStorage& storage);

  // REQUIRES: the node has applied everything that was committed before it started.
  // `look` is called under the lock, so that an older view never replaces a newer one.
  void Update(const std::function<Seen()>& look);
  // Returns the file as it should be now. Later updates do nothing: ending.h writes the last one.
  MemberFile Close();

 private:
  absl::Status Write(const Seen& seen) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Settings settings_;
  storage::Files& files_;
  OwnKey& key_;
  Mutex mutex_;
  MemberFile file_ ABSL_GUARDED_BY(mutex_);
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_deleted_ ABSL_GUARDED_BY(mutex_) = false;  // the data that a repair has replaced
  absl::Status last_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
