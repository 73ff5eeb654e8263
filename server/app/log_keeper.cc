#include "server/app/log_keeper.h"

#include <chrono>
#include <utility>

#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/core/replica/last_flush.h"

namespace regent::server {

void LogKeeper::CheckLater() {
  parts_.log_loop.PostAfter(std::chrono::seconds(1), [this] {
    Check();
    CheckLater();
  });
}

void LogKeeper::Check() {
  const std::string lost = PLANTED(parts_.mutants.ignores_lost_segment) ? "" : log_.FindLostSegment();
  LOG_IF(ERROR, lost_.empty() && !lost.empty())
      << "another program has deleted or truncated a segment of the log, which this node now replaces. Exclude the "
         "data directory from cleanup jobs"
      << Field("path", lost);
  LOG_IF(INFO, !lost_.empty() && lost.empty()) << "the log is complete again";
  lost_ = lost;
  if (!lost.empty()) ReplaceLost();
}

// New entries go to a sound segment at once, because the flush may take long. Entries that are not applied yet need another round.
void LogKeeper::ReplaceLost() {
  if (!Succeeds(log_.ReplaceLostSegments(log_.base_index())) || std::exchange(is_flushing_, true)) return;
  parts_.background.Post([this] {
    parts_.log_loop.Post([this, flushed = parts_.storage.state_machine->Flush()] {
      is_flushing_ = false;
      if (flushed.ok()) Succeeds(log_.ReplaceLostSegments(*flushed));  // otherwise, the Flusher meets the error, too
    });
  });
}

// On a full disk, the next check tries again.
bool LogKeeper::Succeeds(const absl::Status& status) {
  if (status.ok() || absl::IsResourceExhausted(status)) return status.ok();
  FlushIfLogIsLost(log_, *parts_.storage.state_machine);
  parts_.on_fatal("the log failed: " + status.ToString());
  return false;
}

void LogKeeper::Finish() {
  if (log_.FindLostSegment().empty()) return;
  const absl::StatusOr<raft::Index> flushed = parts_.storage.state_machine->PersistedApplied();
  const absl::Status replaced = flushed.ok() ? log_.ReplaceLostSegments(*flushed) : flushed.status();
  LOG_IF(ERROR, !replaced.ok()) << "cannot replace a lost segment of the log: " << replaced;
}

}  // namespace regent::server
