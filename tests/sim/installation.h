// A simulated machine on which Regent is installed: its power, its disks, the settings of the service, and the supervisor that
// starts one Process after the other, as systemd does with deploy/systemd/regent.service.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/startup/start/survey.h"
#include "tests/sim/file_engine.h"
#include "tests/sim/process.h"

namespace regent::sim {

int64_t RevisionOf(const storage::MemoryDisk& backup);

class Installation {
 public:
  // The machine is off.
  Installation(World& world, std::string name);
  ~Installation();

  const std::string& name() const { return name_; }
  Plug& plug() const { return plug_; }
  Traits& traits() { return traits_; }
  // By name, without the dashes. The supervisor passes them to each process that it starts.
  std::map<std::string, std::string>& flags() { return flags_; }
  // Called after each end of a process, except by a loss of power.
  std::function<void(const server::Ending&)> on_exit = [](const server::Ending&) {};

  // ---- power and the service ----
  bool is_on() const { return plug_.has_power; }
  void SwitchOn();
  void SwitchOff();
  // The power fails after this many further calls that change a disk, and returns after `pause`.
  void FailPowerAfter(uint64_t calls, Duration pause);
  // A disabled service is not started. Disable stops the process in order, which takes a while.
  void Enable();
  void Disable();
  void Restart();  // in order
  void Kill();     // SIGKILL

  // ---- the process ----
  Process* process() const { return process_.get(); }  // null: none runs
  server::Node* node() const { return process_ == nullptr ? nullptr : process_->node(); }
  bool is_spare() const { return process_ != nullptr && process_->is_spare(); }
  uint64_t id() const;  // of the running member or spare; otherwise 0
  const std::string& last_error() const { return last_error_; }

  // ---- the disks ----
  Disks& disks() { return *disks_; }  // valid until the process ends
  server::Surveyed Look();
  bool HasRottenStore();
  // These do nothing if there is no such data.
  void DamageStore(StoreDamage damage);
  void ZeroLogAt(const std::string& text);  // the sector that holds it
  // As a cleanup script: for all segments of the log, or only the newest.
  enum class Cleaning : uint8_t { kTruncate, kDelete, kTruncateNewest, kDeleteWholeLog };
  void CleanLog(Cleaning how);
  void MountData();
  // These switch the machine off.
  void UnmountData();
  void Erase(Disks::Which which);
  void RollBack(const Disks& image, std::optional<Disks::Which> only = std::nullopt);

  // ---- an operator's work. It ends the process, and leaves the service disabled ----
  // What `regent join --move-data-aside` does to the data.
  void MoveDataAside();
  // The rows of a backup. REQUIRES: a member runs.
  storage::MemoryDisk Backup();
  // Moves the old data away, and runs `regent restore`. `revision` is as in storage::RestoredState.
  absl::Status Restore(const storage::MemoryDisk& backup, int64_t revision);

 private:
  enum class Loss : uint8_t { kOfProcess, kOfPower };

  std::vector<std::string> Arguments() const;
  server::Settings ReadSettings(const std::vector<std::string>& arguments, server::StartedBy started_by);
  void Supervise(Duration delay);
  void Start(const std::vector<std::string>& arguments, server::StartedBy started_by);
  void OnExit(const server::Ending& ending);
  void LoseProcess(Loss loss);
  void UseDisks(std::shared_ptr<Disks> disks);

  World& world_;
  const std::string name_;
  Plug& plug_;
  const std::unique_ptr<SimulatedLoop> loop_;
  Traits traits_;
  std::map<std::string, std::string> flags_;
  std::shared_ptr<Disks> disks_;
  bool is_enabled_ = true;
  uint64_t calls_until_failure_ = 0;  // 0: the power stays
  Duration failure_pause_{0};
  std::vector<std::string> arguments_;  // of the process
  std::unique_ptr<Process> process_;
  bool restarts_after_stop_ = false;
  std::string last_error_;
  uint64_t restores_ = 0;
};

}  // namespace regent::sim
