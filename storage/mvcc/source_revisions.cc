#include "storage/mvcc/source_revisions.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/limits.h"
#include "api/contract/wire.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {
namespace {

bool AreWellFormed(const SourceRevisions& revisions) {
  Position last = Through(revisions.after);
  for (const SourceChange& change : revisions.changes) {
    if (change.position <= last || change.position == Through(change.position.revision) || change.key.empty())
      return false;
    if (!change.rest.empty() && !IsVersionAt(change.position.revision, change.rest)) return false;
    last = change.position;
  }
  return last.revision <= revisions.through && revisions.through <= kRevisionMax;
}

}  // namespace

int64_t TtlOfKineLease(int64_t id) { return std::clamp<int64_t>(id, 1, api::kLeaseTtlSecondsMax); }

bool IsVersionAt(int64_t revision, std::string_view rest) {
  const absl::StatusOr<api::KeyValueRest> kv = api::DecodeKeyValueRest(rest);
  return kv.ok() && kv->mod_revision.value == revision && kv->create_revision.value > 0 &&
         kv->create_revision.value <= revision && kv->version > 0 && kv->version <= kRevisionMax;
}

absl::StatusOr<std::vector<int64_t>> ApplySourceRevisions(const SourceRevisions& revisions, Mvcc& mvcc,
                                                          TtlOfLease ttl_of) {
  if (revisions.after != mvcc.revision()) {
    return absl::AbortedError(absl::StrCat("the store is at revision ", mvcc.revision(), ", not at ", revisions.after));
  }
  if (!AreWellFormed(revisions)) {
    return absl::InvalidArgumentError(absl::StrCat("the source's revisions above ", revisions.after, " are malformed"));
  }
  std::vector<int64_t> created;
  for (const SourceChange& change : revisions.changes) {
    if (change.position.revision > mvcc.visible_revision()) {
      mvcc.EndRevision();
      if (const int64_t gap = change.position.revision - 1 - mvcc.revision(); gap > 0) mvcc.SkipRevisions(gap);
    }
    const int64_t lease = change.rest.empty() ? 0 : api::DecodeKeyValueRest(change.rest).value().lease.value;
    if (lease != 0 && !mvcc.leases().Contains(lease)) mvcc.leases().Grant(created.emplace_back(lease), ttl_of(lease));
    mvcc.Restore(change.position, change.key, change.rest);
  }
  mvcc.EndRevision();
  if (revisions.through > mvcc.revision()) mvcc.SkipRevisions(revisions.through - mvcc.revision());
  return created;
}

}  // namespace regent::storage
