// Deletes in the background what a compaction made unreadable. Each slice is planned on the background pool and written
// on the apply loop. Then the purge pauses for as long as the slice took, so that it does not delay writes. The caller
// of a physical compaction is answered when everything that it made unreadable is deleted here.
//
// Owner: the apply loop.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "api/service/backend.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "storage/state/state_machine.h"

namespace regent::server {

struct PurgeOptions {
  size_t events_max = 256;                        // of one slice
  Duration pause = std::chrono::milliseconds(1);  // minimum between slices, unless a client waits for the purge
};

class Purger {
 public:
  // `unix_seconds`: the wall clock, for one metric, which stays 0 without it.
  Purger(Loop& loop, Loop& background, storage::StateMachine& state_machine, Metrics& metrics, PurgeOptions options,
         std::function<double()> unix_seconds = nullptr)
      : loop_(loop),
        background_(background),
        state_machine_(state_machine),
        metrics_(metrics),
        options_(options),
        unix_seconds_(std::move(unix_seconds)) {}

  // Call it when there may be something to purge.
  void Kick();

  // Runs `done` with `result` when everything that the compaction at `revision` made unreadable is deleted.
  void AnswerWhenPurged(api::Revision revision, api::WriteResult result, api::Done<api::WriteResult> done);

  // Ends the purge. Callers that wait for it get `status`, although their compaction itself happened.
  void Stop(const absl::Status& status);

 private:
  struct Waiter {
    api::Revision revision;
    api::WriteResult result;
    api::Done<api::WriteResult> done;
  };

  void Plan();
  // `compacted`: the compacted revision when the plan was made.
  void Run(const std::optional<storage::PurgePlan>& plan, api::Revision compacted);
  void AnswerThrough(api::Revision purged);

  Loop& loop_;
  Loop& background_;
  storage::StateMachine& state_machine_;
  Metrics& metrics_;
  const PurgeOptions options_;
  const std::function<double()> unix_seconds_;
  bool running_ = false;
  std::optional<MonotonicTime> begun_;  // when the first slice of this purge began
  bool again_ = false;                  // Kick was called while running
  bool stopped_ = false;
  std::vector<Waiter> waiters_;
};

}  // namespace regent::server
