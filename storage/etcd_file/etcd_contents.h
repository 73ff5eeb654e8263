// To take over etcd's data, Regent reads etcd's database file (bbolt), which is also the format of etcd's snapshots.
// These functions decode the history of the keys, the leases and the compacted revision from that file. etcd_rows.h
// describes the rows.
//
// The functions fail with DataLoss if the file is damaged. An error of `visit` ends the call, and is returned.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/engine/keys.h"
#include "storage/etcd_file/bolt_reader.h"

namespace regent::storage {

inline constexpr size_t kEtcdRevisionBytes = 17;  // the size of an encoded revision, the key of a version's row

// One put or delete of a key. The views are valid only during the call of `visit`.
struct EtcdVersion {
  Position position;  // the revision, and the order within that revision
  std::string_view key;
  std::string_view rest;  // the encoded KeyValue without its key, as Regent's store keeps it; empty: a delete
};

// The revisions of the last rows in the file's history. An operator can restore etcd with --bump-revision, so that it
// does not reuse revisions that clients have seen. That leaves an *empty row* at the new revision. The row belongs to
// no key, but Regent needs its revision to compute the same hash as etcd (HashKvRequest::empty_row).
struct EtcdLastRows {
  int64_t any = 0;    // of the last row of any kind, so it may be above the revision of the last version
  int64_t empty = 0;  // of the last empty row; 0: there is none
};

// Calls `visit` for every version of every key, in ascending order of positions.
absl::StatusOr<EtcdLastRows> VisitEtcdVersions(BoltReader& file,
                                               absl::FunctionRef<absl::Status(const EtcdVersion&)> visit);
// Calls `visit` for every lease, with its granted TTL in seconds.
absl::Status VisitEtcdLeases(BoltReader& file, absl::FunctionRef<void(int64_t id, int64_t ttl)> visit);
// The compacted revision; -1 if etcd has never compacted. A scheduled compaction counts, because etcd completes it when
// it starts.
absl::StatusOr<int64_t> ReadEtcdCompaction(BoltReader& file);

// The DataLoss error which says that `what`, such as "a lease", is malformed.
absl::Status MalformedInEtcdFile(std::string_view what);

}  // namespace regent::storage
