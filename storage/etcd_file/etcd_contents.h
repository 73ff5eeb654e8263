// Reads the keys, the leases and the compaction from etcd's database file. DataLoss: the file is damaged. An error of `visit`
// ends the call, and is returned.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/engine/keys.h"
#include "storage/etcd_file/bolt_reader.h"

namespace regent::storage {

inline constexpr size_t kEtcdRevisionBytes = 17;  // of the key of a version's row

struct EtcdVersion {
  Position position;
  std::string_view key;
  std::string_view rest;  // as the store keeps it; empty: a tombstone
};

// Revisions of the last rows in the file's history.
struct EtcdLastRows {
  int64_t any = 0;    // it may be above that of the last version
  int64_t empty = 0;  // of a row that is no version, as HashKvRequest::empty_row; 0: there is none
};

// Positions ascend.
absl::StatusOr<EtcdLastRows> VisitEtcdVersions(BoltReader& file,
                                               absl::FunctionRef<absl::Status(const EtcdVersion&)> visit);
absl::Status VisitEtcdLeases(BoltReader& file, absl::FunctionRef<void(int64_t id, int64_t ttl)> visit);
// -1: never. A scheduled compaction counts, because etcd completes it when it starts.
absl::StatusOr<int64_t> ReadEtcdCompaction(BoltReader& file);

absl::Status MalformedInEtcdFile(std::string_view what);

}  // namespace regent::storage
