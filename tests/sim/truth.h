// The true history of the cluster, taken from the entries that the nodes apply: the log, a second state machine that
// replays it, all events and all leases. The checkers compare the responses to clients with it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "storage/state/state_machine.h"
#include "tests/sim/scheduler.h"
#include "tests/support/memory_engine.h"

namespace regent::sim {

// Holds the first broken guarantee, which ends the run.
class Verdict {
 public:
  void Broken(const std::string& what) {
    if (!broken_.has_value()) broken_ = what;
  }
  bool broken() const { return broken_.has_value(); }
  std::string what() const { return broken_.value_or(""); }

 private:
  std::optional<std::string> broken_;
};

struct LeaseTruth {
  int64_t ttl = 0;
  std::optional<MonotonicTime> revoked;
};

class Truth {
 public:
  explicit Truth(Verdict& verdict);

  // Called before a node applies `turn`. Entries seen before must be the same; new ones are also applied to the replay.
  void OnApply(std::span<const raft::Entry> turn, MonotonicTime now);
  // True if a different entry was applied at this index.
  bool Contradicts(const raft::Entry& entry) const {
    return entry.index.value <= entries_.size() && !(entries_[entry.index.value - 1] == entry);
  }
  // Called after a node has applied entries: its digest, revision and users must equal those of the replay at that index.
  void OnApplied(const storage::StateMachine& machine);
  // Each command of the turn must be permitted or refused as in the replay.
  void OnDecided(std::span<const raft::Entry> turn, const std::vector<storage::Answer>& answers);

  api::Revision revision() const { return {revision_}; }
  api::Revision compacted() const { return replay_->view()->compacted(); }
  const std::vector<storage::Event>& events() const { return events_; }  // all events, with their previous values
  // The position in events() of the first event at or above `revision`.
  size_t Position(api::Revision revision) const;
  const std::map<api::LeaseId, LeaseTruth>& leases() const { return leases_; }
  const std::vector<api::LeaseId>& ended_leases() const { return ended_leases_; }  // in the order in which they ended
  const storage::StateMachine& replay() const { return *replay_; }

  // The encoded key-values of [key, range_end) at `revision`, and their number.
  std::pair<std::string, int64_t> At(const std::string& key, const std::string& range_end,
                                     api::Revision revision) const;

  // True if `key` was set to `value` at `revision`.
  bool HasPut(api::Revision revision, const std::string& key, const std::string& value) const;
  int64_t DeletesAt(api::Revision revision) const;
  api::Revision last_delete() const { return last_delete_; }  // 0: none
  // The put of this value must never be applied, because the client was told that it failed.
  void MustNotHappen(const std::string& value);

 private:
  struct Version {
    api::Revision revision;
    std::optional<std::string> rest;  // nullopt: deleted
  };

  void Record(const storage::EventBatch& batch);

  Verdict& verdict_;
  std::shared_ptr<storage::MemoryEngine> engine_;
  std::unique_ptr<storage::StateMachine> replay_;
  std::vector<raft::Entry> entries_;                          // [i] has index i + 1
  std::vector<uint64_t> digests_;                             // after each entry
  std::vector<int64_t> revisions_;                            // after each entry
  std::vector<std::shared_ptr<const api::AuthState>> users_;  // after each entry
  std::vector<std::optional<absl::Status>> decisions_;        // of each entry that has an answer
  int64_t revision_ = 1;
  api::Revision last_delete_;
  std::vector<storage::Event> events_;
  std::map<std::string, std::vector<Version>> versions_;
  std::map<api::LeaseId, LeaseTruth> leases_;
  std::vector<api::LeaseId> ended_leases_;
  std::map<std::string, api::Revision> values_;  // revisions by the values of puts, which are unique
  std::set<std::string> failed_values_;
};

// The node's state machine, for classes that watch it.
class WrappedStateMachine : public storage::StateMachine {
 public:
  explicit WrappedStateMachine(std::unique_ptr<storage::StateMachine> real) : real_(std::move(real)) {}

  raft::Index applied() const override { return real_->applied(); }
  raft::Term applied_term() const override { return real_->applied_term(); }
  std::shared_ptr<const storage::View> view() const override { return real_->view(); }
  std::vector<storage::LeaseInfo> Leases() const override { return real_->Leases(); }
  std::optional<storage::LeaseInfo> FindLease(api::LeaseId id) const override { return real_->FindLease(id); }
  void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view)> visit) const override {
    real_->VisitLeaseKeys(id, visit);
  }
  std::vector<api::AlarmMember> Alarms() const override { return real_->Alarms(); }
  std::vector<api::Member> Members() const override { return real_->Members(); }
  std::set<uint64_t> RemovedMembers() const override { return real_->RemovedMembers(); }
  std::map<uint64_t, raft::LogEnd> LeftBehind() const override { return real_->LeftBehind(); }
  std::map<std::string, std::string> Settings() const override { return real_->Settings(); }
  std::vector<api::VotersRequest> VoterChanges() const override { return real_->VoterChanges(); }
  std::vector<api::Admission> Admissions() const override { return real_->Admissions(); }
  absl::StatusOr<storage::SnapshotFacts> Checkpoint(const std::string& folder) override {
    return real_->Checkpoint(folder);
  }
  std::optional<storage::PurgePlan> PlanPurge(const storage::View& view, size_t events_max) const override {
    return real_->PlanPurge(view, events_max);
  }
  void RunPurge(const storage::PurgePlan& plan) override { real_->RunPurge(plan); }
  const storage::ClusterFormat& command_format() const override { return real_->command_format(); }
  uint32_t settings_checksum() const override { return real_->settings_checksum(); }
  std::optional<raft::Entry> configuration() const override { return real_->configuration(); }
  absl::StatusOr<raft::Index> Flush() override { return real_->Flush(); }
  absl::StatusOr<raft::Index> PersistedApplied() const override { return real_->PersistedApplied(); }
  uint64_t digest() const override { return real_->digest(); }
  std::shared_ptr<const api::AuthState> auth() const override { return real_->auth(); }
  std::shared_ptr<const storage::MoveRecord> move_record() const override { return real_->move_record(); }

 protected:
  const std::unique_ptr<storage::StateMachine> real_;
};

// The node's state machine; reports what it applies to the Truth.
class WatchedStateMachine final : public WrappedStateMachine {
 public:
  WatchedStateMachine(std::unique_ptr<storage::StateMachine> real, Truth& truth, const Scheduler& clock)
      : WrappedStateMachine(std::move(real)), truth_(truth), clock_(clock) {}

  storage::ApplyOutcome Apply(std::span<const raft::Entry> turn, const storage::WantsPrevious& wants) override {
    truth_.OnApply(turn, clock_.now());
    storage::ApplyOutcome outcome = real_->Apply(turn, wants);
    truth_.OnDecided(turn, outcome.answers);
    truth_.OnApplied(*real_);
    return outcome;
  }
  void Replace(std::shared_ptr<storage::Engine> engine) override {
    real_->Replace(std::move(engine));
    truth_.OnApplied(*real_);
  }

 private:
  Truth& truth_;
  const Scheduler& clock_;
};

}  // namespace regent::sim
