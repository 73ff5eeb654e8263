// One life of a production node on a disk. The data directory, the log, RocksDB, the state machine and the node are
// opened as the server opens them, and run in virtual time. Destroying the Life simulates a power failure; the disk
// stays as it is.
//
// RocksDB's background work advances step by step, between the tasks of the node and during its writes. The seed
// therefore determines how the disk calls of a flush, of the log and of the batches of a large entry are interleaved.
#pragma once

#include <functional>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "server/app/node.h"
#include "server/startup/start/node_storage.h"
#include "tests/crashpoints/history.h"
#include "tests/crashpoints/mutants.h"
#include "tests/sim/scheduler.h"
#include "tests/support/memory_disk.h"
#include "tests/support/rocks_disk.h"

namespace regent::crashpoints {

// The operations in progress at a moment.
struct Activity {
  bool flush = false;       // a flush of the store
  bool compaction = false;  // a compaction of RocksDB's files
  bool purge = false;       // the purge after a compaction of the key space
  bool roll = false;        // the log creates a new segment
  bool release = false;     // the log deletes old segments
  bool chunk = false;       // a large entry is partially applied
};

// Callbacks for the test. All run on the owner's thread.
struct LifeEvents {
  std::function<void(const Activity&)> on_call;                     // after each change of the disk
  std::function<void(std::span<const raft::Entry>)> before_append;  // before the log writes these entries
  std::function<void(const std::string& mark, const std::string& what)> on_violation;
};

struct LifeOptions {
  uint64_t seed = 0;
  Mutant mutant = Mutant::kNone;
  bool options_file = true;          // see RocksDiskOptions
  const History* history = nullptr;  // for a planted bug: the future content of the log
};

storage::StateMachineOptions MachineOptions();

class Life {
 public:
  Life(std::shared_ptr<testing::MemoryDisk> disk, LifeOptions options, LifeEvents events);
  ~Life();

  // Opens the data directory on the disk.
  [[nodiscard]] absl::Status Open();
  // Starts the node. Returns OK when it is ready to serve. REQUIRES: Open returned OK.
  [[nodiscard]] absl::Status Start();

  // Runs one task of the node or one step of RocksDB.
  void Step();
  void RunFor(server::Duration duration);
  // Proposes the request and runs the node until it is answered.
  absl::StatusOr<api::WriteResult> Ask(api::WriteRequest request);

  bool opened() const { return storage_ != nullptr; }
  server::Node& node() { return *node_; }
  storage::StateMachine& machine() { return *storage_->state_machine; }
  storage::LogStore& log() { return *storage_->log; }
  const storage::RecoveredLog& recovered() const { return storage_->recovered; }
  sim::Scheduler& scheduler() { return scheduler_; }
  // The total weight of all version rows in the engine, as the quota counts it.
  int64_t VersionRowsWeight() const;
  // Whether the store has as many keys as it has counted. If it has fewer, a range ends the process.
  bool HasCountedKeys();
  // The last term that the log has acknowledged.
  uint64_t saved_term() const { return saved_term_; }
  void Violation(const std::string& mark, const std::string& what) { events_.on_violation(mark, what); }

 private:
  class Engine;
  class Log;
  class Machine;

  server::NodeOptions MakeNodeOptions();
  void StepRocks();
  void AfterRocksStep();
  void OnDiskCall();
  Activity CurrentActivity(testing::RocksDisk::Job job) const;
  bool OneIn(uint64_t n) { return random_() % n == 0; }

  const std::shared_ptr<testing::MemoryDisk> disk_;
  const LifeOptions options_;
  const LifeEvents events_;
  const std::thread::id owner_ = std::this_thread::get_id();
  std::mt19937_64 random_;
  sim::Scheduler scheduler_;
  std::unique_ptr<sim::SimulatedLoop> raft_loop_, log_loop_, apply_loop_, watch_loop_, background_;
  server::Metrics metrics_;
  server::NullTransport transport_;
  std::unique_ptr<testing::RocksDisk> rocks_;
  std::shared_ptr<storage::Engine> engine_;
  std::unique_ptr<server::NodeStorage> storage_;
  std::unique_ptr<server::Node> node_;

  Activity activity_;                    // on the owner's thread
  uint64_t may_roll_from_ = UINT64_MAX;  // number of name changes on the disk before the current call of the log
  bool rocks_called_ = false;
  testing::RocksDisk::Job rocks_job_ = testing::RocksDisk::Job::kNone;
  uint64_t saved_term_ = 0;
  std::string fatal_;
};

}  // namespace regent::crashpoints
