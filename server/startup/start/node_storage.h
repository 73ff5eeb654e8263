// The parts of a node that are on disk, opened: the data directory, the log, the store and the reserve file.
//
// Owner: the composition root creates it before any loop runs and destroys it after the last one has ended.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/base/planted/mutants.h"
#include "server/base/runtime/metrics.h"
#include "server/startup/start/folder_snapshots.h"
#include "server/startup/start/member_file.h"
#include "server/transport/messages/copy_progress.h"
#include "server/transport/peer/host.h"
#include "server/transport/peer/peer_url.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/files.h"
#include "storage/disk/reserve_file.h"
#include "storage/engine/engine.h"
#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class WatchedFiles;

struct NodeStorage {
  std::shared_ptr<storage::Files> files;
  std::shared_ptr<Host> host;
  std::unique_ptr<storage::DataFolder> folder;
  std::unique_ptr<storage::ReserveFile> reserve;
  storage::RecoveredLog recovered;
  std::unique_ptr<storage::LogStore> log;
  std::unique_ptr<FolderSnapshots> snapshots;
  std::unique_ptr<storage::StateMachine> state_machine;
  std::vector<api::Member> joining;       // the members of the cluster that this member joins
  storage::NodeFacts facts;               // ids: from the data directory if it has some, else newly assigned
  std::optional<MemberFile> member_file;  // as the start has found or left it
  bool is_spare = false;                  // only the folder is open, and holds the lock
  bool was_spare = false;                 // until this start, or one that has received no data
};

// What a node's storage is built from. Tests replace single parts.
struct StorageParts {
  std::shared_ptr<storage::Files> files;
  OpenEngine open_engine;
  storage::StateMachineOptions state_machine;
  storage::LogOptions log;  // the seed, the clock and the callbacks are filled in
  // Wraps the log that the node uses; null: no wrapper.
  std::function<std::unique_ptr<storage::LogStore>(std::unique_ptr<storage::LogStore>)> wrap_log = nullptr;
  storage::ReserveFile::Sizes reserve{.bytes = 16 << 20, .for_start_bytes = 2 << 20};
  std::shared_ptr<Host> host = nullptr;     // null: this machine
  std::function<void()> on_locked = [] {};  // the data directory belongs to this process from now on
  CheckStore check_store = nullptr;
  std::shared_ptr<WatchedFiles> watched = nullptr;  // the same object as `files`; null: nothing is watched
  std::vector<PeerUrl> peer_addresses = {};         // bound, for a copy of the store; the start leaves them open
  NodeMutants mutants = {};
  // As StoreCopy::Options::on_progress, from any thread. It gets nullopt when the copy has ended.
  std::function<void(std::optional<CopyProgress>)> on_copy = [](std::optional<CopyProgress>) {};
  // The start does not carry out the `regent recover` of this second. `why` is a sentence for the operator.
  std::function<void(int64_t requested_at, const std::string& why)> on_declined = [](int64_t, const std::string&) {};
};

// The end of an error about a directory that cannot be created or read.
inline constexpr char kDirectoryAdvice[] =
    ". Give a --data-dir (and --wal-dir) in which the user of this process can create files";

}  // namespace regent::server
