// The leader's duties in a live move, for one term. Each runs on a worker of its own until the lead is ended:
//
//   copier   brings the source's revisions and users into the store, by a watch or from a snapshot
//   stepper  surveys and evaluates the source, copies its leases, and carries out move_steps.h. It gives up the leadership
//            if only other members reach the source
//   prover   copies compactions, compares hashes, and decides whether the cluster may switch
//
// Threads: any.
#pragma once

#include <array>
#include <atomic>
#include <optional>
#include <string>

#include "server/features/move/direct_renewals.h"
#include "server/features/move/direct_writers.h"
#include "server/features/move/move_job.h"

namespace regent::server {

enum class MoveDuty : uint8_t { kCopier, kCutoverDriver, kVerifier };

// What the duties tell each other and the operator.
struct MoveNotes {
  storage::MoveEvidence evidence;       // without `problem` and the direct writes
  std::array<std::string, 3> problems;  // by MoveDuty
  DirectWriters writers;
  DirectRenewals renewals;
  // For the users: a snapshot that begins while `copies_wanted` has a value sets `copies_done` to it.
  uint64_t copies_wanted = 0, copies_done = 0;
  bool wants_hash = false;  // before it is due
  // Of the last survey:
  int64_t surveyed_check = 0;  // MoveRecord::check when it began, if it was complete
  bool has_same_users = false;
  // All members of the source have been restored with this fence, and are now as described.
  uint32_t restored_fence = 0;
  storage::MoveSource restored;
};

class MoveLead {
 public:
  MoveLead(uint64_t term, const storage::MoveRecord& record);

  // `use` must not block.
  template <typename Use>
  auto With(Use use) {
    const MutexLock lock(mutex_);
    return use(notes_);
  }
  // After each round of a duty. Returns whether it has failed, and was not just overtaken by a new state.
  bool Note(MoveDuty duty, const absl::Status& status);
  void OnReport(const storage::MoveReport& report, MonotonicTime now);
  // Ends the following for good.
  absl::Status ReportDifference(MoveJob& job, const storage::MoveState& state, const std::string& difference);
  storage::MoveEvidence Evidence(const MoveContext& context);

  const uint64_t term;
  std::atomic<bool> is_ended{false};

 private:
  Mutex mutex_;
  MoveNotes notes_ ABSL_GUARDED_BY(mutex_);
};

void RunCopier(MoveJob& job, MoveLead& lead);
void RunCutoverDriver(MoveJob& job, MoveLead& lead);
void RunMoveVerifier(MoveJob& job, MoveLead& lead);

}  // namespace regent::server
