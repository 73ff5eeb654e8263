// The result of a node's start (NodeStorage), and the dependencies from which the start builds it (StorageParts). The
// result is the node's open state on disk: the locked data directory, Raft's log, the store, and the reserve file,
// which sets space aside for a full disk. open_node_storage.h runs the start.
//
// Owner: the code that assembles the process creates the NodeStorage before any of the node's loops runs, and destroys
// it after the last loop has ended.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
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
  std::shared_ptr<Host> host;  // the machine's network, key and wall clock
  std::unique_ptr<storage::DataFolder> folder;
  std::unique_ptr<storage::ReserveFile> reserve;
  storage::RecoveredLog recovered;  // what was found when the log was opened
  std::unique_ptr<storage::LogStore> log;
  std::unique_ptr<FolderSnapshots> snapshots;
  std::unique_ptr<storage::StateMachine> state_machine;
  std::vector<api::Member> joining;       // if this member is joining a cluster: its members
  storage::NodeFacts facts;               // the IDs: from the data directory, or else newly assigned
  std::optional<MemberFile> member_file;  // as the start has found or left it
  // The node runs as a spare, without data. Only `folder` is open, and holds the lock.
  bool is_spare = false;
  // The node is a member that has no data yet, for one of two reasons: it was a spare until this start, or it joined at
  // an earlier start and has received nothing since.
  bool was_spare = false;
  // If this member has created its cluster from the cluster file in --join: what the file says (cluster_file.h).
  std::vector<api::SettingRequest> first_settings;
};

// `regent create`, which lets a waiting machine create its cluster without some listed machines (founding.h).
struct CreationRequest {
  std::string absent;                           // their addresses, separated by commas
  absl::AnyInvocable<void(absl::Status)> done;  // an error: this request has not created a cluster
};

// What a start waits for.
struct Obstacle {
  std::string text;              // for the operator; empty: the start does not wait
  bool awaits_machines = false;  // the node needs nothing but the other machines of its cluster file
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
  std::shared_ptr<Host> host = nullptr;  // null: this machine
  // Called when this process has locked the data directory.
  std::function<void()> on_locked = [] {};
  // Returns an object that checks the files of the store in a given directory for damage. May be null.
  CheckStore check_store = nullptr;
  // If `files` is a WatchedFiles, which detects a replaced data directory (watched_files.h): that object. Otherwise
  // null.
  std::shared_ptr<WatchedFiles> watched = nullptr;
  // The bound peer sockets, over which a repair copies another member's store. The start leaves them open.
  std::vector<PeerUrl> peer_addresses = {};
  NodeMutants mutants = {};  // deliberate bugs, for tests
  // Reports the progress of such a copy, from any thread. It gets nullopt when the copy has ended.
  std::function<void(std::optional<CopyProgress>)> on_copy = [](std::optional<CopyProgress>) {};
  // Called if the start declines the `regent recover` that was requested at the Unix second `requested_at`. `why` is a
  // sentence for the operator.
  std::function<void(int64_t requested_at, const std::string& why)> on_declined = [](int64_t, const std::string&) {};
  // Returns the pending request, if any. The start asks after each roll call.
  std::function<std::optional<CreationRequest>()> take_creation_request = [] { return std::nullopt; };
};

// Advice to append to an error about a directory that cannot be created or read.
inline constexpr char kDirectoryAdvice[] =
    ". Give a --data-dir (and --wal-dir) in which the user of this process can create files";

}  // namespace regent::server
