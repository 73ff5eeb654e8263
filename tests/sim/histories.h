// Everything that any member has applied, in any history. Unlike Truth, it follows clones, recoveries and old images. Each history
// has keys of its own (ledger.h), so a mixture of two is no known state.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/cluster/archive_rows.h"
#include "storage/state/state_machine.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

class Histories {
 public:
  // All keys at one revision, with their values, versions and leases.
  struct State {
    MonotonicTime began;                         // when the first member applied it
    MonotonicTime ended = MonotonicTime::max();  // when the first member applied a further change
    int64_t last_revision = 0;                   // a recovery skips revisions
  };
  using Keys = std::map<std::string, std::string>;  // with fields 2 to 6 of their KeyValues

  static Keys KeysOf(const storage::View& view);
  static std::string UsersOf(const api::AuthState& auth);

  explicit Histories(const Loop& clock) : clock_(clock) {}

  // Whenever the store is opened or replaced, `lacked` becomes the last revision whose events it lacks.
  std::unique_ptr<storage::StateMachine> Record(std::unique_ptr<storage::StateMachine> machine, int64_t& lacked);
  // Called whenever a member has applied a change of the archive's rows, also in a replay.
  std::function<void(const storage::ArchiveState&)> on_archive = [](const storage::ArchiveState&) {};

  const State* Find(const Keys& keys, int64_t revision) const;  // null: it has never existed
  bool HasChange(int64_t revision, std::string_view key, std::string_view rest) const;
  bool HasUsers(const api::AuthState& auth) const { return users_.contains(UsersOf(auth)); }
  int64_t TtlOf(api::LeaseId lease) const { return ttls_.at(lease); }
  MonotonicTime ReachedAt(int64_t revision) const { return std::prev(reached_.upper_bound(revision))->second; }
  // When the first member applied each restore point, by timeline.
  const std::map<std::pair<uint64_t, storage::RestorePoint>, MonotonicTime>& restore_points() const {
    return restore_points_;
  }
  uint64_t snapshots() const { return snapshots_; }

 private:
  class Recorder;

  const Loop& clock_;
  std::map<std::pair<uint64_t, int64_t>, State> states_;  // by the sum of the keys' hashes, and the revision
  std::set<std::pair<int64_t, uint64_t>> changes_;
  std::map<int64_t, MonotonicTime> reached_;
  std::map<api::LeaseId, int64_t> ttls_;
  std::set<std::string> users_;
  std::map<std::pair<uint64_t, storage::RestorePoint>, MonotonicTime> restore_points_;
  uint64_t snapshots_ = 0;
};

}  // namespace regent::sim
