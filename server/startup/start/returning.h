// How a member joins its cluster again after the cluster has continued without it (WasLeftBehind):
//
//   1. The node still runs. It asks the member that refused it for permission to join with its key (join_client.h). If that fails, it tries
//      the token in its settings. If that fails, too, nothing changes.
//   2. It writes the file `return` into the data directory, and the process replaces itself.
//   3. The new process finds the file. If member/ still belongs to the former member, it moves the data aside
//      (storage/disk/data_folder.h) and deletes nothing. Then it joins again in the same way, and gets the same answer as in
//      step 1.
//   4. A later start, which finds entries in the new log, removes the file.
//
// After a crash at any moment, the next start continues with step 3.
//
//   return := "regent return\n" "former " 16 hex digits "\n" "host " text "\n" "port " number "\n" "key " 64 hex digits "\n"
//             checksum                  the address and the key of the member to ask; see storage/disk/checked_file.h
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/transport/peer/join_token.h"
#include "storage/disk/files.h"

namespace regent::server {

struct ReturnRequest {
  uint64_t former_id = 0;
  JoinTarget target;  // without a secret: the cluster knows this node's key
};

// nullopt: there is no such file. DataLoss: it is damaged.
absl::StatusOr<std::optional<ReturnRequest>> ReadReturnRequest(storage::Files& files, const std::string& data_dir);
absl::Status WriteReturnRequest(storage::Files& files, const std::string& data_dir, const ReturnRequest& request);
absl::Status RemoveReturnRequest(storage::Files& files, const std::string& data_dir);

}  // namespace regent::server
