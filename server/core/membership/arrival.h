// Keeps a member that has just started or joined from serving outdated state. A member that replays the log passes
// through states that the cluster left long ago: with deleted secrets, or without users. An applied entry of the
// leader's term does not prove that the replay is over, because a term can last for years.
//
// This class decides when to set two flags:
//   * Replica::ready says that the member is ready for clients. A follower sets it when it has applied both an entry of
//     the leader's term and its *admission*, the entry that made it a member.
//   * Replica::shows_state lets the member answer from its store without asking a leader, as for a serializable read. A
//     follower sets it when it has applied its *introduction*, the entry with which it announced its data directory to
//     the cluster (Directory::Publish). It must also have applied everything that clients may have seen before the
//     restart (server/core/replica/settling.h).
// The store records both the admission and the introduction, so the rules also hold after a restart in the middle of
// catching up. A leader sets both flags once it has applied an entry of its term, because it then has the newest state.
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
  // `on_ready` runs once, when the member becomes ready.
  Arrival(Replica& replica, const Directory& directory, std::function<void()> on_ready)
      : replica_(replica), directory_(directory), on_ready_(std::move(on_ready)) {}

  // Call it once, before the Raft core runs.
  void Start();
  // Call it when an entry of the leader's term has been applied. `role` is this member's role in that term.
  void OnTermApplied(raft::Role role);
  // Evaluates the rules again. Call it after Directory::OnApplied, which updates the list of members.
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
