// The part of the state machine that holds the users and roles of etcd's Auth API. It executes their commands from
// Raft's log, stores the result (auth_rows.h), and publishes an immutable copy, on which other threads check
// permissions.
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
  // Reads the users and roles from the store. Call it at the start, and after a snapshot has replaced the store.
  void Load(const Engine& engine, const StateMachineOptions& options);

  // Executes the request as part of the log entry that `mvcc` is applying. A login changes no row, and is only appended
  // to `logins`, from which the member learns the login's token.
  absl::StatusOr<api::WriteResult> Execute(const api::AuthRequest& request, Mvcc& mvcc,
                                           std::vector<api::Login>& logins);
  // Replaces all users and roles with `after`, as part of the log entry that `mvcc` is applying. A live move (an online
  // migration) uses this to copy etcd's users.
  void Replace(api::AuthState after, Mvcc& mvcc);

  const api::AuthState& state() const { return *state_; }
  // A change is published before the view of the store that contains its entry, so that no reader sees keys together
  // with older permissions.
  std::shared_ptr<const api::AuthState> published() const { return published_.Load(); }

 private:
  void Set(api::AuthState state);

  std::shared_ptr<const api::AuthState> state_;
  Published<const api::AuthState> published_;
};

}  // namespace regent::storage
