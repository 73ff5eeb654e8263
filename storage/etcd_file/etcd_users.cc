#include "storage/etcd_file/etcd_users.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/contract/auth_wire.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "storage/etcd_file/etcd_rows.h"

namespace regent::storage {
namespace {

absl::Status DamagedUsers(std::string_view what) {
  return absl::DataLossError("the database file is damaged: " + std::string(what));
}

bool IsAuthName(std::string_view name) { return !name.empty() && name.size() <= api::kAuthNameBytesMax; }

absl::Status ReadAuthSwitch(std::string_view key, std::string_view value, api::AuthState& state) {
  if (key == "authEnabled") {
    if (value.size() != 1 || (value[0] != 0 && value[0] != 1)) return DamagedUsers("authEnabled is malformed");
    state.enabled = value[0] == 1;
  } else if (key == "authRevision") {
    if (value.size() != 8 || ReadBigEndian64(value) > kRevisionMax) return DamagedUsers("authRevision is malformed");
    state.revision = std::max<uint64_t>(ReadBigEndian64(value), 1);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<api::AuthState> ReadEtcdUsers(BoltReader& file) {
  api::AuthState state;
  REGENT_RETURN_IF_ERROR(file.ForEach(NameOf(EtcdBucket::kAuth), [&](std::string_view key, std::string_view value) {
    return ReadAuthSwitch(key, value, state);
  }));
  REGENT_RETURN_IF_ERROR(
      file.ForEach(NameOf(EtcdBucket::kAuthRoles), [&](std::string_view name, std::string_view value) {
        std::optional<api::Role> role = api::ParseRole(value);
        if (!IsAuthName(name) || !role.has_value()) return DamagedUsers("a role is malformed");
        state.roles.emplace(name, std::make_shared<const api::Role>(*std::move(role)));
        return absl::OkStatus();
      }));
  REGENT_RETURN_IF_ERROR(
      file.ForEach(NameOf(EtcdBucket::kAuthUsers), [&](std::string_view name, std::string_view value) {
        std::optional<api::User> user = api::ParseUser(value);
        if (!IsAuthName(name) || !user.has_value()) return DamagedUsers("a user is malformed");
        state.PutUser(std::string(name), *std::move(user));
        return absl::OkStatus();
      }));
  if (state.enabled && !api::AfterRequest(state, {.kind = api::AuthRequest::Kind::kEnable}).ok()) {
    return DamagedUsers("authentication is enabled, but there is no user root with the role root");
  }
  return state;
}

}  // namespace regent::storage
