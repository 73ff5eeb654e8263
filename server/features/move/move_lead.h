// In a live move (an online migration from a running etcd or kine, the *source*), only the leader copies the data and
// drives the switch to Regent. That work has three *duties*. Each duty runs on a worker thread of its own until the
// member stops leading:
//
//   copier          brings the source's revisions and users into the store, through a watch or from a snapshot
//   cutover driver  inspects (*surveys*) the source periodically, copies its leases, and carries out the steps that
//                   move_steps.h chooses. It gives up the leadership if only other members reach the source
//   verifier        copies compactions, compares the hashes of both sides, and decides whether the cluster may switch
//
// A MoveLead is the state that the three duties share during one term.
//
// Threads: any.
#pragma once

#include <array>
#include <atomic>
#include <optional>
#include <string>

#include "server/features/move/direct_renewals.h"
#include "server/features/move/direct_writers.h"
#include "server/features/move/large_values.h"
#include "server/features/move/move_job.h"

namespace regent::server {

enum class MoveDuty : uint8_t { kCopier, kCutoverDriver, kVerifier };

// What the duties tell each other and the operator. It exists only in the leader's memory.
struct MoveNotes {
  storage::MoveEvidence evidence;       // for the status. MoveLead::Evidence adds `problem` and the direct writes
  std::array<std::string, 3> problems;  // the current error of each duty, indexed by MoveDuty; empty: none
  DirectWriters writers;                // detects puts that bypass Regent
  DirectRenewals renewals;              // detects lease renewals that bypass Regent
  // A watch does not show changes of the source's users, so the copier must take them from a snapshot. A duty requests
  // such a copy by increasing `copies_wanted`. When the copy is done, the copier sets `copies_done` to the value that
  // `copies_wanted` had when the snapshot began.
  uint64_t copies_wanted = 0, copies_done = 0;
  bool wants_hash = false;  // asks the verifier to compare the hashes now, ahead of its regular interval
  // Results of the last complete survey: the number of the operator's latest check for a switch (MoveRecord::check)
  // when the survey began, and whether the source and the store had the same users.
  int64_t surveyed_check = 0;
  bool has_same_users = false;
  LargestValue largest;  // found by the last check, and kept up to date during the switch
  // To undo a switch, the operator restores etcd from a snapshot of Regent. The snapshot contains a *fence*, a numbered
  // alarm that stops etcd's writes. The verifier sets `restored_fence` to that number once it has found that all
  // members of etcd were restored; 0: not yet. `restored` describes that etcd.
  uint32_t restored_fence = 0;
  storage::MoveSource restored;
};

class MoveLead {
 public:
  MoveLead(uint64_t term, const storage::MoveRecord& record);

  // Calls `use` with the notes, under the lock, and returns its result. `use` must not block.
  template <typename Use>
  auto With(Use use) {
    const MutexLock lock(mutex_);
    return use(notes_);
  }
  // Records the result of one round of a duty as the duty's current problem, or clears that problem. Returns whether
  // the round has failed. Aborted, which means that the move's state has changed, is not a failure.
  bool Note(MoveDuty duty, const absl::Status& status);
  // Passes a member's report of forwarded puts and renewals to the two detectors in the notes.
  void OnReport(const storage::MoveReport& report, MonotonicTime now);
  // Proposes the phase kDiffers, which ends the copying for good, and records `difference` as the reason. Blocks.
  absl::Status ReportDifference(MoveJob& job, const storage::MoveState& state, const std::string& difference);
  // The notes in the form that the leader replicates for the status.
  storage::MoveEvidence Evidence(const MoveContext& context);

  const uint64_t term;
  std::atomic<bool> is_ended{false};  // set when the member stops leading; the duties then return

 private:
  Mutex mutex_;
  MoveNotes notes_ ABSL_GUARDED_BY(mutex_);
};

// Each function runs one duty, and returns when `job` is ended.
void RunCopier(MoveJob& job, MoveLead& lead);
void RunCutoverDriver(MoveJob& job, MoveLead& lead);
void RunMoveVerifier(MoveJob& job, MoveLead& lead);

}  // namespace regent::server
