#include "tests/sim/user_client.h"

#include <array>
#include <memory>

#include "api/contract/errors.h"

namespace regent::sim {

api::AuthRequest UserClient::NextChange(const api::AuthState& state) {
  using enum api::AuthRequest::Kind;
  const api::User* root = state.FindUser(api::kRootName);
  if (root == nullptr) return {.kind = kUserAdd, .user = api::kRootName};
  if (!root->HasRole(api::kRootName)) return {.kind = kUserGrantRole, .user = api::kRootName, .role = api::kRootName};
  if (!state.enabled) return {.kind = kEnable};
  constexpr std::array kKinds = {kUserAdd,
                                 kUserAdd,
                                 kUserDelete,
                                 kUserChangePassword,
                                 kUserGrantRole,
                                 kUserGrantRole,
                                 kUserGrantRole,
                                 kUserRevokeRole,
                                 kRoleAdd,
                                 kRoleAdd,
                                 kRoleDelete,
                                 kRoleGrantPermission,
                                 kRoleGrantPermission,
                                 kRoleGrantPermission,
                                 kRoleRevokePermission,
                                 kLogin};
  if (random_() % 100 == 0) return {.kind = kDisable};
  return {.kind = kKinds[random_() % kKinds.size()],
          .user = Draw("user"),
          .role = Draw("role"),
          .hash = Draw("hash"),
          .permission =
              api::Permission{static_cast<int32_t>(random_() % 3), Draw("owned"), random_() % 2 == 0 ? "" : "ownee"}};
}

// The member's users may be out of date, so some credentials are old when their command is applied.
void UserClient::Act(server::Node& node) {
  const std::shared_ptr<const api::AuthState> state = node.auth();
  if (random_() % 2 == 0) {
    node.ProposeAs(Root(), NextChange(*state), api::MonotonicTime::max(),
                   [](const absl::StatusOr<api::WriteResult>&) {});
  }
  if (!state->enabled) return;
  const api::PutRequest put{
      .key = Draw("owned"), .value = "by a user " + std::to_string(++puts_), .prev_kv = random_() % 4 == 0};
  node.ProposeAs({Draw("user"), state->revision}, put, api::MonotonicTime::max(),
                 [this](const absl::StatusOr<api::WriteResult>& result) {
                   permitted_ += result.ok() ? 1 : 0;
                   denied_ += result.status() == api::ErrPermissionDenied() ? 1 : 0;
                 });
}

}  // namespace regent::sim
