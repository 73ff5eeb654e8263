// The store under test, with a log of committed entries that survives crashes, and a disk that loses unflushed data. A
// crash destroys the state machine, restores the durable state of the engine, and applies the later entries again,
// divided into different turns. All results and events must be the same as the first time.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/state/state_machine.h"
#include "tests/model/engines.h"
#include "tests/model/mutants.h"
#include "tests/model/random.h"

namespace regent::model {

// Deterministic, so that a replay requests the same previous values.
bool WantsPrevious(std::string_view key);

class Subject {
 public:
  struct Options {
    storage::StateMachineOptions machine;
    Mutant mutant = Mutant::kNone;
    uint64_t seed = 0;
  };

  Subject(std::unique_ptr<Disk> disk, Options options);

  // Sets index and term of the entries.
  storage::ApplyOutcome Apply(std::vector<raft::Entry> entries);
  // The last configuration entry that was applied.
  const std::optional<raft::Entry>& configuration() const { return configuration_; }
  void NewTerm() { ++term_; }
  uint64_t term() const { return term_; }

  storage::StateMachine& machine() { return *machine_; }
  void Flush();
  // Returns "" or a description of what differed. REQUIRES: no View is held.
  [[nodiscard]] std::string CrashAndReplay();

  // Runs one slice of the purge, which may have been planned some turns earlier. False: nothing is left to purge.
  bool Purge(size_t events_max);
  // The total weight of all version rows in the engine, by the store's rule.
  int64_t VersionRowsWeight() const;

  uint64_t replayed() const { return replayed_; }
  uint64_t crashes_inside_an_entry() const { return crashes_inside_an_entry_; }

 private:
  void Open(Start start);
  static bool HasAnswer(const raft::Entry& entry);
  void Remember(std::span<const raft::Entry> turn, const storage::ApplyOutcome& outcome);
  std::string CheckReplay(std::span<const raft::Entry> turn, const storage::ApplyOutcome& outcome) const;
  void ForgetDurable();
  bool HasIncompleteEntry() const;

  std::unique_ptr<Disk> disk_;
  Options options_;
  Random random_;
  std::shared_ptr<storage::Engine> engine_;
  std::unique_ptr<storage::StateMachine> machine_;
  std::optional<storage::PurgePlan> plan_;

  uint64_t term_ = 1;
  std::optional<raft::Entry> configuration_;
  std::deque<raft::Entry> log_;                      // entries above the durable applied index
  std::map<uint64_t, uint64_t> answers_;             // fingerprint for each index
  std::map<uint64_t, uint64_t> digests_;             // for the last index of each turn
  std::map<int64_t, std::vector<uint64_t>> events_;  // fingerprints for each revision
  std::map<uint64_t, int64_t> revisions_;            // for the last index of each turn
  uint64_t replayed_ = 0;
  uint64_t crashes_inside_an_entry_ = 0;
};

}  // namespace regent::model
