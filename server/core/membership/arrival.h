// Decides, after a start, when this member is ready (Replica::ready) and when it shows its state to clients without asking a
// leader (Replica::shows_state).
//
// A member that replays the log passes through states that the cluster left long ago: with deleted secrets, or without
// users. An entry of the leader's term proves nothing there, because a term can last for years. So a follower
//   * is ready when it has applied an entry of the leader's term and its own admission;
//   * shows its state when it has applied the entry in which this data directory introduced itself to the cluster
//     (Directory::Publish), and everything that clients may have seen before the restart (settling.h).
// The store contains both entries, so the rules also hold after a restart in the middle of catching up. A leader that has
// applied an entry of its term has the newest state.
//
// Owner: the apply loop.
#pragma once

#include <functional>
#include <utility>

#include "raft/output.h"
#include "server/core/membership/directory.h"
#include "server/core/replica/replica.h"

namespace regent::server {

class Arrival {
 public:
  // `on_ready` runs once.
  Arrival(Replica& replica, const Directory& directory, std::function<void()> on_ready)
      : replica_(replica), directory_(directory), on_ready_(std::move(on_ready)) {}

  // Call it once, before the Raft core runs.
  void Start();
  // An entry of the leader's term is applied. `role`: of this member in that term.
  void OnTermApplied(raft::Role role);
  // Call it after Directory::OnApplied.
  void Review();

 private:
  Replica& replica_;
  const Directory& directory_;
  const std::function<void()> on_ready_;
  bool has_replayed_ = false;  // everything that clients may have seen before the restart
  bool has_applied_term_ = false;
  bool has_led_ = false;
};

}  // namespace regent::server
