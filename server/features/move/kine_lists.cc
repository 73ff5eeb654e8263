#include "server/features/move/kine_lists.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "server/features/move/kine_keys.h"
#include "storage/mvcc/versions.h"

namespace regent::server {

// k8s-dqlite reports success for a page that a failure of the database has cut short, so the count is a call of its own.
absl::Status ListKine(MoveJob& job, const SourceMember& member, int64_t revision,
                      absl::FunctionRef<absl::Status(const storage::SourceChange& key, int64_t count)> visit) {
  constexpr int64_t kFirstPageKeys = 8, kPageBytes = 4 << 20;
  constexpr Duration kPageTimeout = std::chrono::minutes(2);
  REGENT_ASSIGN_OR_RETURN(const SourceMember apart, job.ConnectApart(member));
  api::RangeRequest next{.key = kKineKeys, .range_end = kKineKeysEnd, .revision = {revision}, .count_only = true};
  REGENT_ASSIGN_OR_RETURN(const api::RangeResult counted, job.Ask(apart, RangeOnSource(next), kPageTimeout));
  next.count_only = false;
  next.limit = kFirstPageKeys;
  int64_t listed = 0;
  // Returns whether there are more.
  const auto read_page = [&]() -> absl::StatusOr<bool> {
    REGENT_ASSIGN_OR_RETURN(const api::RangeResult page, job.Ask(apart, RangeOnSource(next), kPageTimeout));
    for (storage::SourceChange& key : KeysIn(page.kvs)) {
      if (key.key < next.key || key.position.revision > revision)
        return absl::DataLossError(member.url() +
                                   " does not list keys as etcd does: upgrade it, or move with regent restore");
      ++listed;
      next.key = key.key + '\0';
      if (const auto copy = CopyOfKineChange(std::move(key))) REGENT_RETURN_IF_ERROR(visit(*copy, counted.count));
    }
    const int64_t fitting = 1 + next.limit * kPageBytes / static_cast<int64_t>(page.kvs.size_bytes() + 1);
    next.limit = std::min({4 * next.limit, fitting, job.context().options.page_keys});
    return page.more && page.kvs.count() > 0;
  };
  for (bool has_more = true; has_more;) {
    REGENT_ASSIGN_OR_RETURN(has_more, read_page());
  }
  if (listed != counted.count)
    return absl::DataLossError(absl::StrCat(member.url(), " counts ", counted.count, " keys, but has listed ", listed));
  next = {.key = kCompactionKey, .revision = {revision}};
  return read_page().status();
}

absl::StatusOr<uint64_t> HashKine(MoveJob& job, const SourceMember& member, int64_t revision, int64_t keys_max) {
  uint64_t hash = 0;
  int64_t left = keys_max;
  absl::Status listed = ListKine(job, member, revision, [&](const storage::SourceChange& key, int64_t) {
    if (IsDataOfKine(key.key)) hash += DigestOfKineKey(key.key, key.rest);
    return --left > 0 ? absl::OkStatus() : absl::CancelledError();
  });
  if (!listed.ok() && left > 0) return listed;
  return hash;
}

absl::StatusOr<uint64_t> HashCopyOfKine(const MoveJob& job, int64_t revision, int64_t keys_max) {
  const std::shared_ptr<const storage::View> view = job.context().store.view();
  const std::shared_ptr<const storage::Rows> rows = view->Freeze();
  if (view->compacted().value > revision) return api::ErrCompacted();
  storage::VersionCursor key(rows->Iterate(storage::KeyPrefix(kKineKeysEnd), storage::Scope::kAll),
                             storage::KeyPrefix(kKineKeys), storage::Through(revision));
  uint64_t hash = 0;
  for (int64_t left = keys_max; left > 0 && key.Next(); left -= key.live() ? 1 : 0) {
    if (job.is_ended()) return absl::CancelledError("the member stops");
    if (key.live()) hash += DigestOfKineKey(key.key(), key.rest());
  }
  return hash;
}

}  // namespace regent::server
