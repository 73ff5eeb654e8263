// Stores the users, the roles, and whether authentication is enabled (api::AuthState) as rows of the store. The rows
// exist from command format 4 on (storage/disk/formats.h), and stay when a store is restored as a new cluster.
//
//   row 'm' 'x'       -> enabled:1 revision:8     sizes in bytes. Without this row: disabled, revision 1
//   row 'm' 'u' name  -> authpb.User              etcd's protobuf messages
//   row 'm' 'o' name  -> authpb.Role
//
// The revision is that of the users and roles, and is independent of the revision of the keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/contract/auth_state.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {

// The value of the row 'm' 'x'.
struct StoredAuth {
  bool enabled = false;
  uint64_t revision = 1;
};
std::optional<StoredAuth> ParseAuthRow(std::string_view value);  // nullopt: malformed

// Reads all three kinds of rows. A malformed row ends the process. A new password must invalidate the user's simple
// login tokens (etcd's alternative to a JWT), but the rows do not say when a password has changed. So the result treats
// all such tokens from before the loaded revision as invalid.
api::AuthState LoadAuth(const Engine& engine);

// Writes the row 'm' 'x', and the users and roles that differ between `before` and `after`, as part of the log entry
// that `mvcc` is applying. Also adds these rows to the digest by which the members compare their data.
void WriteAuth(const api::AuthState& before, const api::AuthState& after, Mvcc& mvcc);

}  // namespace regent::storage
