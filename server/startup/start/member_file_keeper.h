// Keeps the member file (member_file.h) of a running member up to date, so that the node can find its cluster again if
// it loses its data. The keeper also rewrites the member file and the node's key file if they are damaged. While the
// operator has turned automatic repairs off (healing=off), the keeper removes the member file instead, so that the node
// does not repair itself.
//
// Thread-safe. All functions may block on the disk.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

class MemberFileKeeper {
 public:
  // The member's current view of its cluster.
  struct Seen {
    std::vector<api::Member> members;
    std::optional<bool> healing;            // the cluster's setting; nullopt: not set
    std::set<std::string> interfaces;       // the network interfaces through which members have reached this node
    std::vector<raft::TermRun> terms = {};  // the terms of the entries that the store has applied
    std::vector<api::Member> spares = {};
    KnownHistory history = {};
  };

  // `storage` must outlive the keeper.
  MemberFileKeeper(const Settings& settings, const NodeStorage& storage);

  // Writes the view that `look` returns; errors are logged. `look` is called under the lock, so that an older view
  // never replaces a newer one. The first update also deletes the old data that a repair has replaced (repair.h).
  // REQUIRES: the node has applied everything that was committed before it started.
  void Update(const std::function<Seen()>& look);
  // Returns the file as it should be now, and makes later updates do nothing. Call it when the process ends, because
  // ending.h writes the last version of the file.
  MemberFile Close();

 private:
  absl::Status Write(const Seen& seen) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Settings settings_;
  storage::Files& files_;
  OwnKey& key_;
  Mutex mutex_;
  MemberFile file_ ABSL_GUARDED_BY(mutex_);
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_deleted_ ABSL_GUARDED_BY(mutex_) = false;  // the deletion of the replaced data has been tried
  absl::Status last_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
