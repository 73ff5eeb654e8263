// Whole revisions of another store, the *source*, with its own positions and encoded versions. Transactions could not carry
// them: a revision may exceed their limits, or change one key twice.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/engine/keys.h"

namespace regent::storage {

class Mvcc;

// Events do not tell the time to live of a lease. It has this one until the source's leases are copied.
inline constexpr int64_t kUnknownLeaseTtl = 3600;

// The time to live, in seconds, of a lease that is known only by the ID in a key's version.
using TtlOfLease = int64_t (*)(int64_t id);
inline int64_t TtlOfEtcdLease(int64_t /*id*/) { return kUnknownLeaseTtl; }
int64_t TtlOfKineLease(int64_t id);  // kine uses the TTL as the ID

struct SourceChange {
  Position position;
  std::string key;
  std::string rest;  // as the store keeps it; empty: a delete
};

// All that the source still has of the revisions above `after`, up to `through`.
struct SourceRevisions {
  int64_t after = 0;
  int64_t through = 0;
  std::vector<SourceChange> changes;  // by position
};

// Whether `rest` can be the version of a key at this revision.
bool IsVersionAt(int64_t revision, std::string_view rest);

// Adds them to the current entry of `mvcc`, and returns the leases that it has created for their keys. After an error, nothing
// has changed. Aborted: the store is not at `after`, as when they arrive twice or an earlier batch was lost. InvalidArgument:
// they are malformed.
absl::StatusOr<std::vector<int64_t>> ApplySourceRevisions(const SourceRevisions& revisions, Mvcc& mvcc,
                                                          TtlOfLease ttl_of = TtlOfEtcdLease);

}  // namespace regent::storage
