// Snapshots in a data directory: member/snap/, and the stores beside it (storage/disk/data_folder.h).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/core/replica/snapshot_storage.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/layout.h"

namespace regent::server {

// Opens a store. The generation distinguishes it from the stores that it replaces.
using OpenEngine =
    std::function<absl::StatusOr<std::shared_ptr<storage::Engine>>(const std::string& directory, uint64_t generation)>;

using CheckStore = std::function<std::unique_ptr<storage::FileCheck>(std::string directory)>;

class FolderSnapshots final : public SnapshotStorage {
 public:
  // All arguments must outlive it. `check` may be null.
  FolderSnapshots(storage::Files& files, storage::DataFolder& folder, OpenEngine open_engine,
                  CheckStore check = nullptr)
      : files_(files), folder_(folder), open_engine_(std::move(open_engine)), check_(std::move(check)) {}

  // Deletes what an earlier run left incomplete. A received snapshot stays, for FinishInstall. So does one whose
  // transfer can resume, which SnapshotReceiver deletes otherwise.
  absl::Status Clean();
  // Call it at start. `base`: the entry before the first one in the log. If the store has not applied that much, the
  // received snapshot must replace it, and the new engine is returned. Null: nothing to do.
  absl::StatusOr<std::shared_ptr<storage::Engine>> FinishInstall(raft::Index base, raft::Index applied);

  // For a look at the snapshot that KeepReceived has kept.
  absl::StatusOr<std::shared_ptr<storage::Engine>> OpenReceived() const { return open_engine_(ReceivedFolder(), 0); }

  storage::Files& files() override { return files_; }
  std::string OutgoingFolder(uint64_t number) const override;
  std::string ReceivingFolder() const override { return layout::In(folder_.snap_path(), layout::kReceiving); }
  std::unique_ptr<storage::FileCheck> Check(const std::string& folder) override {
    return check_ ? check_(folder) : nullptr;
  }
  absl::Status KeepReceived(const storage::SnapshotFacts& expected, const storage::FileCrcs& written) override;
  absl::Status DeleteReceived() override;
  absl::StatusOr<std::shared_ptr<storage::Engine>> SwitchToReceived() override;
  bool RemoveReplaced() override;

  // Sets the engine in use, so that RemoveReplaced knows when it has no readers left.
  void SetCurrent(const std::shared_ptr<storage::Engine>& engine) { current_ = engine; }

 private:
  absl::StatusOr<std::shared_ptr<storage::Engine>> SwitchToNext();
  std::string ReceivedFolder() const { return layout::In(folder_.snap_path(), layout::kReceived); }

  storage::Files& files_;
  storage::DataFolder& folder_;
  const OpenEngine open_engine_;
  const CheckStore check_;
  std::weak_ptr<storage::Engine> current_;
  std::vector<std::weak_ptr<storage::Engine>> replaced_;  // may still have readers
};

}  // namespace regent::server
