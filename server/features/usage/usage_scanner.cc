#include "server/features/usage/usage_scanner.h"

#include <utility>

#include "api/contract/key_range.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
#include "server/base/runtime/json_log.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/versions.h"

namespace regent::server {
namespace {

UsageQuery WithKubernetesPrefix(UsageQuery query, const storage::Rows& rows) {
  query.kubernetes_prefix = FindKubernetesPrefix(rows);
  return query;
}

}  // namespace

UsageScan::UsageScan(std::shared_ptr<const storage::Rows> rows, const UsageQuery& query)
    : rows_(std::move(rows)),
      unread_{{std::string(storage::kLeaseRows), api::PrefixEnd(storage::kLeaseRows)},
              {std::string(storage::kCountersRow), api::PrefixEnd(storage::kCountersRow)},
              {storage::KeyPrefix(query.prefix), storage::VersionRowsEnd(api::PrefixEnd(query.prefix))}},
      counter_(WithKubernetesPrefix(query, *rows_)) {}

std::optional<absl::StatusOr<StoreUsage>> UsageScan::Step(size_t bytes) {
  for (size_t read = 0; !unread_.empty(); unread_.pop_front()) {
    Span& span = unread_.front();
    absl::Status error;
    const std::unique_ptr<storage::RowIterator> row = rows_->Iterate(span.end, storage::Scope::kAll);
    row->ReportErrorTo(error);
    for (row->Seek(span.from); row->Valid(); row->Next()) {
      counter_.Add(row->row(), row->value());
      read += static_cast<size_t>(storage::VersionWeight(row->row().size(), row->value().size()));
      if (read < bytes) continue;
      span.from = std::string(row->row()) + '\0';
      return std::nullopt;
    }
    if (!error.ok()) return error;
  }
  return counter_.Finish();
}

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
