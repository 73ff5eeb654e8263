// The replicated state machine: key-values with their history (MVCC), leases, users, members and alarms. Its state is a
// function of the log: no clock, no randomness, no thread of its own.
//
// Owner: the apply loop calls every function that is not marked otherwise. A View is immutable, and any thread may use
// it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/contract/auth_state.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "raft/types.h"
#include "storage/cluster/format_row.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/apply_options.h"
#include "storage/mvcc/events.h"
#include "storage/mvcc/view.h"
#include "storage/state/command.h"
#include "storage/state/snapshot.h"

namespace regent::storage {

struct MoveRecord;  // storage/cluster/move_rows.h

// The result of one applied command, for the caller that proposed it.
struct Answer {
  RequestId request;
  absl::StatusOr<api::WriteResult> result;
  size_t kind = 0;     // the index of the command's alternative in WriteRequest
  size_t count = 1;    // how many requests the command stands for: for an expiry, the number of leases
  uint64_t name = 0;   // as api::WriteName::id
  uint64_t index = 0;  // of the entry, if it has a name
};

// A lease that was granted or revoked, or has got a checkpoint, in the order of the log. The lease keeper uses these changes to track the deadlines.
struct LeaseChange {
  enum class Kind : uint8_t { kGranted, kRevoked, kCheckpoint, kAllCheckpointsEnd };
  Kind kind = Kind::kGranted;
  api::LeaseId id;
  int64_t ttl = 0;  // seconds; of a checkpoint: as LeaseInfo::remaining
};

// A change of the compacted revision.
struct Compaction {
  int64_t from = 0;
  int64_t to = 0;
};

struct ApplyOutcome {
  std::vector<Answer> answers;               // in the order of the entries
  std::shared_ptr<const EventBatch> events;  // null if the turn changed no keys
  std::vector<LeaseChange> leases;
  std::vector<api::Login> logins;
  OperationCounts operations;
  size_t result_bytes = 0;  // of the key-values in `answers`
  bool alarms_changed = false;
  bool archive_changed = false;           // the rows of storage/cluster/archive_rows.h
  bool move_changed = false;              // the rows of storage/cluster/move_rows.h
  std::vector<std::string> move_reports;  // each an encoded MoveReport
  // The list of members, which of them vote, the settings, the phase of a move, or the command format that the members must read.
  bool members_changed = false;
  // A request exceeded this member's quota (quota.h). It was applied as on every member, but its answer here is
  // ErrNoSpace. The caller raises the alarm NOSPACE before it returns the answer.
  bool over_quota = false;
  std::vector<Compaction> compactions;  // in order; each one requires a purge
};

struct LeaseInfo {
  api::LeaseId id;
  int64_t ttl = 0;        // seconds, as granted
  int64_t remaining = 0;  // at its checkpoint; 0: it has none. Only from StateMachine::Leases
};

class StateMachine {
 public:
  // Loads counters, leases, alarms, members and key counts. The duration does not depend on the number of versions.
  // FailedPrecondition: the store belongs to a newer version of Regent. The message names it.
  static absl::StatusOr<std::unique_ptr<StateMachine>> Open(std::shared_ptr<Engine> engine,
                                                            StateMachineOptions options);
  virtual ~StateMachine() = default;

  // Applies committed entries in one batch (except for large entries) and publishes the new view. REQUIRES: `turn` is
  // contiguous and starts with entry applied() + 1 (CHECK).
  virtual ApplyOutcome Apply(std::span<const raft::Entry> turn, const WantsPrevious& wants_previous) = 0;

  virtual raft::Index applied() const = 0;
  virtual raft::Term applied_term() const = 0;

  // The state after the last Apply. Never null. From any thread.
  virtual std::shared_ptr<const View> view() const = 0;

  // Users and roles, at least as new as any view that was returned before. Never null. From any thread.
  virtual std::shared_ptr<const api::AuthState> auth() const = 0;
  // Likewise, the live move. Null: there is none.
  virtual std::shared_ptr<const MoveRecord> move_record() const { return nullptr; }
  // Likewise, the checksum of the ArchivedSettings (storage/cluster/archived_settings.h).
  virtual uint32_t settings_checksum() const = 0;

  virtual std::vector<LeaseInfo> Leases() const = 0;  // by id
  virtual std::optional<LeaseInfo> FindLease(api::LeaseId id) const = 0;
  // In ascending order, until `visit` returns false.
  virtual void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view key)> visit) const = 0;
  // The same keys, all in memory at once. For checks of small stores.
  std::vector<std::string> LeaseKeys(api::LeaseId id) const;
  virtual std::vector<api::AlarmMember> Alarms() const = 0;         // ascending
  virtual std::vector<api::Member> Members() const = 0;             // by id, with is_learner set
  virtual std::set<uint64_t> RemovedMembers() const = 0;            // their ids are never used again
  virtual std::map<uint64_t, raft::LogEnd> LeftBehind() const = 0;  // Members::left_behind
  virtual std::map<std::string, std::string> Settings() const = 0;  // see cluster_settings.h
  // The last changes by VotersRequest, newest first.
  virtual std::vector<api::VotersRequest> VoterChanges() const = 0;
  virtual std::vector<api::Admission> Admissions() const = 0;  // who may join, see admissions.h

  // The purge after a compaction, in slices. PlanPurge only reads; it may run on any thread, with the given view.
  // nullopt: the purge is complete. RunPurge deletes the planned rows; it runs on the apply loop, and ignores plans
  // from before the engine was replaced.
  virtual std::optional<PurgePlan> PlanPurge(const View& view, size_t events_max) const = 0;
  virtual void RunPurge(const PurgePlan& plan) = 0;

  // The format of the cluster's commands. It never falls.
  virtual const ClusterFormat& command_format() const = 0;

  // The newest applied configuration entry, which the log may have released; nullopt if there was none.
  virtual std::optional<raft::Entry> configuration() const = 0;

  // Makes everything applied durable in the engine, and returns the applied index that a restart after a crash would
  // find. From any thread.
  virtual absl::StatusOr<raft::Index> Flush() = 0;
  // The applied index that is durable in the engine. The log may be released up to it. From any thread.
  virtual absl::StatusOr<raft::Index> PersistedApplied() const = 0;

  // Creates a durable copy of the state in a new folder, to be sent to other members. The copy includes at least the
  // entries up to applied() at the time of the call. From any thread, concurrently with Apply. Errors: see
  // MakeSnapshot.
  virtual absl::StatusOr<SnapshotFacts> Checkpoint(const std::string& folder) = 0;
  // Replaces the state with that of another store, which has applied more entries, after a snapshot was installed.
  // Existing views of the old state remain valid.
  virtual void Replace(std::shared_ptr<Engine> engine) = 0;

  // Of the current engine; null if it has no disk. From any thread.
  virtual std::shared_ptr<EngineSpace> space() const { return nullptr; }

  // A digest over the logical operations of all entries. All members have the same digest at the same index.
  virtual uint64_t digest() const = 0;
};

}  // namespace regent::storage
