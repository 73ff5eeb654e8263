#include "server/core/membership/arrival.h"

#include <algorithm>

#include "raft/planted_bug.h"

namespace regent::server {

// The end of the log may never be committed. An entry of a later term then takes its place.
void Arrival::Start() {
  const ShownBefore& shown = replica_.shown_before;
  const auto on_replayed = [this] {
    has_replayed_ = true;
    Review();
  };
  // A member that has never followed a leader has no state to show: its empty store would look like lost data.
  const raft::Index first_of_a_leader{kBootstrapIndex.value + 1};
  replica_.applier.WhenApplied(std::max(shown.is_all ? shown.committed : shown.last_index, first_of_a_leader),
                               on_replayed);
  replica_.applier.WhenTermApplied({replica_.driver.persisted().term.value + 1}, on_replayed);
  if (PLANTED(replica_.options.mutants.show_flushed_state)) replica_.shows_state.store(true);
}

void Arrival::OnTermApplied(raft::Role role) {
  has_applied_term_ = true;
  has_led_ = has_led_ || role == raft::Role::kLeader;
  Review();
}

void Arrival::Review() {
  const Directory::Standing standing = directory_.standing();
  if (has_led_ || (has_replayed_ && standing == Directory::Standing::kPublished)) replica_.shows_state.store(true);
  if (has_replayed_ && PLANTED(replica_.options.mutants.serve_before_admission)) replica_.shows_state.store(true);
  const bool is_ready = has_led_ || (has_applied_term_ && standing != Directory::Standing::kBeforeAdmission);
  if (is_ready && !replica_.ready.exchange(true)) on_ready_();
}

}  // namespace regent::server
