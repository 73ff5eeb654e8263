#include "server/features/usage/usage_scan.h"

#include <utility>

#include "api/contract/key_range.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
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

}  // namespace regent::server
