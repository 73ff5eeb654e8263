// A simulated machine: its disk, its clock, and the production node while it runs. It can lose power at any moment; the
// disk of the log can be full, slow or broken; and the whole machine can pause.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <vector>

#include "server/app/node.h"
#include "server/startup/start/forced_cluster.h"
#include "tests/sim/mutants.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/truth.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_snapshots.h"

namespace regent::sim {

struct MachineOptions {
  server::NodeOptions node;
  StoreMutants mutants;
  double clock_rate = 1;
  server::Transport* transport = nullptr;    // null: a single node
  std::vector<api::Member> first_members{};  // of a cluster; empty: a single node
};

// Limits so small that flushes, purges in several parts and slow watchers are frequent.
void UseSmallLimits(server::NodeOptions& options);
void UseSmallMemberLimits(server::NodeOptions& options);  // further ones, which make snapshots frequent
server::NodeOptions SmallNodeOptions(const Mutants& mutants);
server::NodeOptions SmallMemberOptions(const Mutants& mutants, uint64_t id,
                                       std::vector<api::Member> joining = {});  // for a member of a cluster
// Gives the member a public key. A node that joined with a token, and is in its own list of members, keeps its name and its key.
void UseKey(server::NodeOptions& options);

// The members m1, m2, … that create a cluster.
std::vector<api::Member> FirstMembers(size_t size);

class Machine {
 public:
  Machine(Scheduler& scheduler, uint64_t seed, MachineOptions options, Truth& truth, Verdict& verdict);
  ~Machine();

  // `recovery`: set if the machine continues the cluster alone, after `regent recover`.
  void Start(server::Loop::Task ready, const std::optional<server::Recovery>& recovery = std::nullopt);
  // Repairs the disk and stops the node cleanly. Returns when the node has drained, flushed and stopped, or when it has
  // lost its power in the meantime.
  void StopCleanly(Duration patience = std::chrono::seconds(1));
  // Destroys the rest of the node. Afterwards the machine can be started again.
  void Release();
  // Loses everything in memory, and a random part of the unsynced writes. The power may also fail during a flush of the
  // store; then some of the unflushed batches survive.
  void LosePower();
  // Loses power and all data on disk. The next start is like the first one, with a new incarnation.
  void LoseDisks();

  // Leaves almost no free disk space until FreeDisk, even across power losses.
  void FillDisk() { disk_->set_capacity(disk_->bytes_used() + random_() % 2000); }
  void FreeDisk() { disk_->set_capacity(UINT64_MAX); }
  uint64_t writes_refused() const { return writes_refused_ + disk_->refused_for_space(); }
  void MendDisk();  // cancels the failure planned by BreakDisk
  // Makes one of the next disk calls fail. The node must then give up and acknowledge nothing more.
  void BreakDisk();
  bool disk_broke() const { return disk_->faults_injected() > 0; }
  // The node has called on_fatal. Unless the disk broke, this is a failure of the run.
  bool gave_up() const { return gave_up_; }
  void StallDisk(Duration duration) { log_loop_->Stall(duration); }
  void StallApply(Duration duration) { apply_loop_->Stall(duration); }
  void Pause(Duration duration);

  server::Node* node() { return node_.get(); }
  raft::Index durable() const { return log_ == nullptr ? raft::Index{} : log_->last_index(); }  // in the log on disk
  raft::LogEnd log_end() const;                                  // on disk; empty while the node does not run
  std::optional<raft::Entry> LogEntry(raft::Index index) const;  // on disk; nullopt: the log does not hold it
  const storage::StateMachine& state_machine() const { return *state_machine_; }  // while the node runs
  uint64_t incarnation() const { return options_.node.incarnation; }
  int snapshots_installed() const { return snapshots_installed_ + (snapshots_ ? snapshots_->installed() : 0); }
  server::Metrics& metrics() { return metrics_; }

 private:
  void BeginDisk();
  bool OpenLog(storage::RecoveredLog& recovered);  // and the loops
  std::array<SimulatedLoop*, 5> Loops() const;     // null while the node does not run

  Scheduler& scheduler_;
  std::mt19937_64 random_;
  MachineOptions options_;
  Truth& truth_;
  Verdict& verdict_;
  server::Metrics metrics_;
  server::NullTransport nobody_;

  std::unique_ptr<testing::MemoryDisk> disk_;
  uint64_t writes_refused_ = 0;  // on earlier MemoryDisk instances
  bool gave_up_ = false;
  std::shared_ptr<storage::MemoryDisk> store_disk_;

  uint64_t starts_ = 0;
  int snapshots_installed_ = 0;  // before the last start

  std::unique_ptr<testing::MemorySnapshots> snapshots_;
  std::shared_ptr<storage::MemoryEngine> engine_;  // opened at the start; a snapshot may have replaced it
  std::unique_ptr<SimulatedLoop> raft_loop_, log_loop_, apply_loop_, watch_loop_, background_;
  std::unique_ptr<storage::LogStore> log_;
  std::unique_ptr<storage::StateMachine> state_machine_;
  std::unique_ptr<server::Node> node_;
};

}  // namespace regent::sim
