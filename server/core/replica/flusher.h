// Limits how much of the log a restart must replay. Every `check_interval` it asks the store how far it is durable,
// and releases the log up to that index. Under load the store flushes itself. If it has not for `interval`, or if more
// than `entries_max` applied entries are not flushed (--snapshot-count), this class flushes it.
//
// The flush runs on the background pool, beside apply. The log is released only up to the index that the engine reads
// back as durable, never up to one that is known in memory alone. If the disk has no space for the flush, it is
// skipped: the log keeps the entries that a restart will need.
//
// Owner: the apply loop.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "server/base/planted/mutants.h"
#include "server/base/runtime/loop.h"
#include "server/core/replica/log_driver.h"
#include "storage/state/state_machine.h"

namespace regent::server {

struct FlushOptions {
  Duration check_interval = std::chrono::seconds(5);  // how often the log is released up to the flushed state
  Duration interval = std::chrono::seconds(60);       // the store is flushed if it did not flush itself for this long
  uint64_t entries_max = 0;                           // or if it holds more unflushed entries than this; 0: no limit
  uint64_t log_entries_kept = 5'000;  // not released, for members that are behind, if there are other members
};

class Flusher {
 public:
  // `on_fatal`: the store cannot be flushed. It must end the process.
  Flusher(Loop& loop, Loop& background, storage::StateMachine& state_machine, LogDriver& log, FlushOptions options,
          const NodeMutants& mutants, std::function<void(const std::string& why)> on_fatal);

  void Start();
  // When it returns, everything applied is durable in the store. Otherwise the error was reported through on_fatal, or,
  // on a full disk, logged.
  void FlushNow();
  void Stop() { stopped_ = true; }

 private:
  void Check();
  void CheckLater();
  bool Handle(const absl::StatusOr<raft::Index>& persisted);

  Loop& loop_;
  Loop& background_;
  storage::StateMachine& state_machine_;
  LogDriver& log_;
  const FlushOptions options_;
  const NodeMutants mutants_;
  const std::function<void(const std::string& why)> on_fatal_;
  raft::Index persisted_;
  MonotonicTime persisted_since_;  // when `persisted_` last advanced, or nothing was left to flush
  bool waits_for_space_ = false;
  bool stopped_ = false;
};

}  // namespace regent::server
