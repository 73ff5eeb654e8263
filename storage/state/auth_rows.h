// The rows of api::AuthState. They exist from command format 4 on, and stay when a store is restored as a new cluster.
//
//   row 'm' 'x'       -> enabled:1 revision:8     without it: disabled, revision 1
//   row 'm' 'u' name  -> authpb.User
//   row 'm' 'o' name  -> authpb.Role
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/contract/auth_state.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {

struct StoredAuth {
  bool enabled = false;
  uint64_t revision = 1;
};
std::optional<StoredAuth> ParseAuthRow(std::string_view value);  // nullopt: malformed

// The rows do not say when a password has changed, so only simple tokens of the loaded revision stay valid.
api::AuthState LoadAuth(const Engine& engine);

// Adds the rows that differ to the current entry of `mvcc`, and to its digest.
void WriteAuth(const api::AuthState& before, const api::AuthState& after, Mvcc& mvcc);

}  // namespace regent::storage
