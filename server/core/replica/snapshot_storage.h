// Where a node keeps its snapshots, and how a received one becomes its store.
//
//   outgoing-<number>   created here for another member, until it has fetched it
//   receiving           being received, incomplete
//   received            complete and synced: if a start finds the log ahead of the store, this replaces the store
//
// Threads: as each function says.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/core/replica/copy_pace.h"
#include "server/transport/messages/transport.h"
#include "storage/disk/file_check.h"
#include "storage/disk/files.h"
#include "storage/engine/engine.h"
#include "storage/state/snapshot.h"

namespace regent::server {

class SnapshotStorage {
 public:
  virtual ~SnapshotStorage() = default;

  // From any thread.
  virtual storage::Files& files() = 0;
  virtual std::string OutgoingFolder(uint64_t number) const = 0;
  virtual std::string ReceivingFolder() const = 0;

  // A check of the checkpoint in this folder. Null: the engine has none. From any thread.
  virtual std::unique_ptr<storage::FileCheck> Check(const std::string& /*folder*/) { return nullptr; }

  // ReceivingFolder() is complete: checks it, compares it with `expected`, and durably renames it to `received`.
  // DataLoss if it is damaged or differs. `written`: as for FileCheck::Know. On the background pool.
  virtual absl::Status KeepReceived(const storage::SnapshotFacts& expected, const storage::FileCrcs& written) = 0;

  // Deletes a received snapshot that will not be installed, complete or not. On the background pool.
  virtual absl::Status DeleteReceived() = 0;

  // Durably replaces the store with the received snapshot. On the apply loop. Errors are fatal, because the log has
  // already restarted behind the snapshot.
  virtual absl::StatusOr<std::shared_ptr<storage::Engine>> SwitchToReceived() = 0;
  // Deletes the store that was replaced. Returns false while a reader still uses it. On the apply loop.
  virtual bool RemoveReplaced() = 0;
};

struct SnapshotOptions {
  size_t piece_bytes = 1 << 20;  // the most that is sent at a time
  CopyPace::Rates rates = {};
};

// What SnapshotSender and SnapshotReceiver need of NodeSeams.
struct SnapshotSeams {
  Loop& raft_loop;
  Loop& background;
  Transport& transport;
  Metrics& metrics;
  SnapshotStorage* snapshots = nullptr;  // null: this node is alone and stays alone
};

}  // namespace regent::server
