#include "server/features/usage/usage_scanner.h"

#include <utility>

#include "server/base/runtime/json_log.h"

namespace regent::server {

std::shared_ptr<const UsageScanner::Job> UsageScanner::Start(const UsageQuery& query, Done done) {
  auto job = std::make_shared<Job>();
  job->scan.emplace(store_.view()->Freeze(), query);
  job->done = std::move(done);
  turns_.push_back(job);
  if (!std::exchange(is_scheduled_, true)) loop_.Post([this] { Step(); });
  return job;
}

void UsageScanner::Step() {
  std::shared_ptr<Job> job;
  for (; job == nullptr && !turns_.empty(); turns_.pop_front()) job = turns_.front().lock();
  is_scheduled_ = job != nullptr;
  if (!is_scheduled_) return;
  const MonotonicTime begun = loop_.Now();
  std::optional<absl::StatusOr<StoreUsage>> usage = job->scan->Step();
  const Duration took = loop_.Now() - begun;
  job->work += took;
  loop_.PostAfter(kPause * took, [this] { Step(); });
  if (!usage.has_value()) return turns_.push_back(job);
  LOG_IF(ERROR, !usage->ok()) << "cannot count the usage" << Field("error", std::string(usage->status().message()));
  job->scan.reset();
  job->done(*std::move(usage), job->work);
}

}  // namespace regent::server
