// The seams of a live move: the network to the source, and threads that may block.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/base/runtime/worker.h"
#include "server/features/move/move_mutants.h"
#include "server/transport/forward/upstream.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// The functions are called only once an operator has used `regent move`.
struct MoveOptions {
  // REQUIRES: the URL is valid.
  std::function<std::shared_ptr<Channel>(const std::string& url, const storage::MoveSource&)> open_channel;
  std::function<std::shared_ptr<Worker>(const std::string& name)> new_worker;
  Upstream* upstream = nullptr;  // for the calls of clients
  uint64_t own_cluster_id = 0;   // MoveContext sets it

  size_t batch_bytes = 1 << 20;         // of a command with revisions
  int64_t page_keys = 500;              // of a list of kine
  uint64_t free_bytes_min = 512 << 20;  // on the disk, beside the source's snapshot
  int64_t hash_seconds = 3600;          // between two comparisons
  MoveMutants mutants;
};

}  // namespace regent::server
