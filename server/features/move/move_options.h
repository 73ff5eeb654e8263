// The configuration of a live move, an online migration from a running etcd or kine (the *source*). The options hold
// the move's limits, and factories for its connections and threads, which tests and the simulation replace.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/base/runtime/worker.h"
#include "server/features/move/move_mutants.h"
#include "server/transport/forward/upstream.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// The two factories are called only after an operator has used `regent move`.
struct MoveOptions {
  // Opens a connection to one URL of the source, with the source's certificates. REQUIRES: the URL is valid.
  std::function<std::shared_ptr<Channel>(const std::string& url, const storage::MoveSource&)> open_channel;
  // Creates a thread for tasks that block.
  std::function<std::shared_ptr<Worker>(const std::string& name)> new_worker;
  Upstream* upstream = nullptr;  // sends the clients' forwarded calls, and accounts for their memory
  uint64_t own_cluster_id = 0;   // the ID of this Regent cluster; MoveContext sets it

  size_t batch_bytes = 1 << 20;         // the target size of a log command with copied revisions
  int64_t page_keys = 500;              // the most keys in one page when kine's keys are listed
  uint64_t free_bytes_min = 512 << 20;  // the disk space that must stay free beside the source's snapshot
  int64_t hash_seconds = 3600;          // the shortest regular interval between two comparisons of the hashes
  MoveMutants mutants;                  // bugs that tests plant
};

}  // namespace regent::server
