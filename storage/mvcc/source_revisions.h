// Replays the history of another store, the *source*, such as the etcd or kine from which a cluster is migrated.
// Clients must see the same revision numbers afterwards, so whole revisions are copied, with the source's own positions
// and encoded versions. Ordinary transactions could not carry them: a revision may exceed the limits of a transaction,
// or change one key twice.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/engine/keys.h"

namespace regent::storage {

class Mvcc;

// Watch events name a key's lease, but not its TTL. Such a lease has this TTL, in seconds, until the source's leases
// are copied.
inline constexpr int64_t kUnknownLeaseTtl = 3600;

// The time to live, in seconds, of a lease that is known only by the ID in a key's version.
using TtlOfLease = int64_t (*)(int64_t id);
inline int64_t TtlOfEtcdLease(int64_t /*id*/) { return kUnknownLeaseTtl; }
int64_t TtlOfKineLease(int64_t id);  // kine uses the TTL as the ID

// One put or delete in the source.
struct SourceChange {
  Position position;  // the revision, and the order within that revision
  std::string key;
  std::string rest;  // the KeyValue without its key, as from api::EncodeKeyValueRest; empty: a delete
};

// All changes that the source still has in the revisions above `after`, up to and including `through`.
struct SourceRevisions {
  int64_t after = 0;
  int64_t through = 0;
  std::vector<SourceChange> changes;  // by position
};

// Whether `rest` is a well-formed SourceChange::rest for a put at this revision.
bool IsVersionAt(int64_t revision, std::string_view rest);

// Writes the revisions as a part of the log entry that `mvcc` is applying. Creates the missing leases of their keys,
// and returns the IDs of those leases. After an error, nothing has changed. Aborted: the store is not at revision
// `after`, as when the revisions arrive twice or an earlier batch was lost. InvalidArgument: they are malformed.
absl::StatusOr<std::vector<int64_t>> ApplySourceRevisions(const SourceRevisions& revisions, Mvcc& mvcc,
                                                          TtlOfLease ttl_of = TtlOfEtcdLease);

}  // namespace regent::storage
