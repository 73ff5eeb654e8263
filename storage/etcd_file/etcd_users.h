// When Regent takes over etcd's data, clients must keep their logins and permissions. This file reads the users, the
// roles, and whether authentication is enabled from etcd's database file. etcd_rows.h describes the rows.
#pragma once

#include "absl/status/statusor.h"
#include "api/contract/auth_state.h"
#include "storage/etcd_file/bolt_reader.h"

namespace regent::storage {

// DataLoss if a row is malformed, or if authentication is enabled and there is no root user to manage it.
absl::StatusOr<api::AuthState> ReadEtcdUsers(BoltReader& file);

}  // namespace regent::storage
