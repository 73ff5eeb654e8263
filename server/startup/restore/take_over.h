// Takes over the data directory of an etcd server when Regent starts in it with the same flags. The member keeps its ID and
// its cluster ID, and all revisions.
//
// Accepted are the directory of a cluster with one member that was stopped in order, and one that `etcdutl snapshot
// restore` has just made, for any number of members. Any other is refused with a sentence that says what to do. Nothing is
// changed then, and etcd can still use it.
//
//   1. Build the member in <data-dir>/taking-over, while the lock of etcd's database is held.
//   2. Create <data-dir>/proxy, which makes the etcd program refuse the directory.
//   3. Rename `member` to `etcd-before-regent`. Its files stay there until the operator deletes them.
//   4. Rename `taking-over/member` to `member`.
//
// After a crash before step 3, the next start begins again, because etcd may have been started in between. After a crash
// between steps 3 and 4, the next start continues with step 4.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/disk/files.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/etcd_import.h"

namespace regent::server {

using OpenStore =
    std::function<absl::StatusOr<std::shared_ptr<storage::Engine>>(const std::string& directory, uint64_t generation)>;

struct TakeOverOptions {
  std::string data_dir;
  std::string wal_dir;  // as given; empty: inside the data directory
  std::string name;     // of this member
  uint64_t incarnation = 0;
};

// REQUIRES: the directory is etcd's. FailedPrecondition: the directory is refused. DataLoss: etcd's files are
// damaged.
absl::Status TakeOverEtcd(storage::Files& files, const OpenStore& open_store, const TakeOverOptions& options);

// Step 4 alone.
absl::Status FinishTakeOver(storage::Files& files, const TakeOverOptions& options);

// For `regent restore`: fills a new store from the data directory of a stopped etcd, which does not change. Returns the
// number of members of its cluster. FailedPrecondition: etcd runs, or its database may lack writes of its log. REQUIRES:
// `options` do not raise the revision.
absl::StatusOr<size_t> ImportEtcdDirectory(const std::string& data_dir, const std::shared_ptr<storage::Engine>& engine,
                                           const storage::EtcdImportOptions& options);

}  // namespace regent::server
