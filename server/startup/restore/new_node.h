// Creates the data directory of a member whose store begins with existing data: from a snapshot file or a backup
// (regent restore), or from the data directory of an etcd (take_over.h).
//
// The directory is built under another name and moved into place when it is complete and durable, so a start never finds
// half of it:
//
//   <data-dir>/<staging>/member     becomes <data-dir>/member
//
// The log begins after entry kFirstIndex, which no new cluster begins with. So a member that was started without the data
// receives a snapshot instead of continuing with an empty store.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "raft/types.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/files.h"
#include "storage/engine/engine.h"

namespace regent::server {

inline constexpr raft::Index kFirstIndex{2};

struct NewNode {
  std::string data_dir;
  std::string wal_dir;       // empty: inside the data directory
  std::string_view staging;  // a name in the data directory
  storage::NodeFacts facts;
  std::vector<api::Member> members;  // of the whole cluster, by ID
};

// Creates a store in the new folder `directory`, with the data of the new member, up to the entry storage::kImportedIndex.
using FillStore = absl::FunctionRef<absl::StatusOr<std::shared_ptr<storage::Engine>>(const std::string& directory,
                                                                                     uint64_t generation)>;

// FailedPrecondition if another process builds the same node. Otherwise, each would delete the files of the other.
absl::Status RefuseSecondBuild(const NewNode& node);

// Removes the separate log of an earlier attempt that was interrupted, so that the next one finds no log there. REQUIRES:
// <data-dir>/member does not exist.
absl::Status RemoveUnfinishedLog(storage::Files& files, const NewNode& node);

// `names`: the files in a directory for the log. True if there is no log yet, because a restore was interrupted early.
bool HoldsNoLogYet(const std::vector<std::string>& names);

// Whether --wal-dir names the place where the log is without this flag, however it is written.
bool IsDefaultLogPlace(const std::string& wal_dir, const std::string& data_dir);

// Builds the member in the staging directory, after removing the remains of an earlier attempt. After an error, the staging
// directory and the log are removed.
absl::Status BuildNode(storage::Files& files, const NewNode& node, FillStore fill);

// Moves the built member into place. REQUIRES: <data-dir>/member does not exist.
absl::Status PutInPlace(storage::Files& files, const NewNode& node);

// Removes a file, or a folder with everything in it. OK if there is none.
absl::Status RemoveTree(storage::Files& files, const std::string& path);

}  // namespace regent::server
