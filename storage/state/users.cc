#include "storage/state/users.h"

#include <utility>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "storage/state/auth_rows.h"

namespace regent::storage {

void Users::Load(const Engine& engine, [[maybe_unused]] const StateMachineOptions& options) {
  api::AuthState loaded = LoadAuth(engine);
  if (PLANTED(options.mutant_start_raises_auth_revision) && loaded.enabled) ++loaded.revision;
  if (state_ == nullptr || !PLANTED(options.mutant_snapshot_keeps_users)) Set(std::move(loaded));
}

absl::StatusOr<api::WriteResult> Users::Execute(const api::AuthRequest& request, Mvcc& mvcc,
                                                std::vector<api::Login>& logins) {
  const uint64_t index = mvcc.counters().applied_index + 1;
  if (request.kind == api::AuthRequest::Kind::kLogin) {
    if (!state_->enabled) return api::ErrAuthNotEnabled();
    logins.push_back({.index = index, .request = request});
  } else {
    REGENT_ASSIGN_OR_RETURN(api::AuthState after, api::AfterRequest(*state_, request));
    if (after.DiffersFrom(*state_)) WriteAuth(*state_, after, mvcc);
    Set(std::move(after));
  }
  return api::AuthResult{.revision = {mvcc.revision()}, .index = index};
}

void Users::Replace(api::AuthState after, Mvcc& mvcc) {
  WriteAuth(*state_, after, mvcc);
  Set(std::move(after));
}

void Users::Set(api::AuthState state) {
  state_ = std::make_shared<const api::AuthState>(std::move(state));
  published_.Store(state_);
}

}  // namespace regent::storage
