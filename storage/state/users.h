// The state machine's users and roles: executes their commands, stores the result (auth_rows.h) and publishes it.
//
// Owner: the apply loop. published() may be called from any thread.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/auth_state.h"
#include "api/contract/results.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/apply_options.h"
#include "storage/mvcc/mvcc.h"
#include "storage/mvcc/published.h"

namespace regent::storage {

class Users {
 public:
  // At the start, and for the store that a snapshot has brought.
  void Load(const Engine& engine, const StateMachineOptions& options);

  // Executes the request as the current entry of `mvcc`. A login only goes to `logins`.
  absl::StatusOr<api::WriteResult> Execute(const api::AuthRequest& request, Mvcc& mvcc,
                                           std::vector<api::Login>& logins);
  // Likewise, with the users of another store.
  void Replace(api::AuthState after, Mvcc& mvcc);

  const api::AuthState& state() const { return *state_; }
  // A change is published before the view of its turn, so that no reader sees keys together with older permissions.
  std::shared_ptr<const api::AuthState> published() const { return published_.Load(); }

 private:
  void Set(api::AuthState state);

  std::shared_ptr<const api::AuthState> state_;
  Published<const api::AuthState> published_;
};

}  // namespace regent::storage
