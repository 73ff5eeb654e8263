#include "server/features/move/move_lead.h"

#include <algorithm>
#include <cmath>

#include "api/contract/status_macros.h"
#include "glog/logging.h"

namespace regent::server {

MoveLead::MoveLead(uint64_t led_term, const storage::MoveRecord& record)
    : term(led_term), notes_{.evidence = record.evidence} {
  notes_.evidence.copy.clear();
  // A switch follows a check that has passed, which has searched the values after it has compared the hashes.
  notes_.largest.revision = record.evidence.hashed_revision;
}

bool MoveLead::Note(MoveDuty duty, const absl::Status& status) {
  constexpr size_t kMoveProblemBytesMax = 1000;
  const bool has_failed = !status.ok() && !absl::IsAborted(status) && !is_ended.load();
  const MutexLock lock(mutex_);
  std::string& problem = notes_.problems[static_cast<size_t>(duty)];
  LOG_IF(WARNING, has_failed && problem.empty()) << "the move waits: " << status.message();
  problem = has_failed ? std::string(status.message().substr(0, kMoveProblemBytesMax)) : "";
  return has_failed;
}

void MoveLead::OnReport(const storage::MoveReport& report, MonotonicTime now) {
  const MutexLock lock(mutex_);
  for (const int64_t revision : report.puts) notes_.writers.OnForwarded(revision);
  for (const int64_t lease : report.leases) notes_.renewals.OnForwarded({lease}, now);
}

absl::Status MoveLead::ReportDifference(MoveJob& job, const storage::MoveState& state, const std::string& difference) {
  REGENT_RETURN_IF_ERROR(job.Propose(storage::TransitionCommand(state, storage::MovePhase::kDiffers)));
  With([&](MoveNotes& notes) { notes.evidence.difference = difference; });
  return absl::OkStatus();
}

storage::MoveEvidence MoveLead::Evidence(const MoveContext& context) {
  const MonotonicTime now = context.loop.Now();
  const auto seconds_of = [now, seconds = context.unix_seconds()](MonotonicTime time) {
    return std::llround(seconds - std::chrono::duration<double>(now - time).count());
  };
  const MutexLock lock(mutex_);
  storage::MoveEvidence evidence = notes_.evidence;
  evidence.problem.clear();
  for (const std::string& problem : notes_.problems) {
    if (evidence.problem.empty()) evidence.problem = problem;
  }
  const std::optional<MonotonicTime> since = notes_.writers.watched_since();
  evidence.watched_since = since.has_value() ? seconds_of(*since) : 0;
  evidence.direct_writes.clear();
  const int64_t switched = context.record()->switched_revision;
  for (const DirectWriters::Put& put : notes_.writers.Evaluate(now)) {
    evidence.direct_writes.push_back({put.key, seconds_of(put.at)});
    if (switched != 0 && put.revision > switched && evidence.difference.empty())
      evidence.difference = "a client has written to kine after the switch, and this cluster lacks those writes";
  }
  return evidence;
}

}  // namespace regent::server
