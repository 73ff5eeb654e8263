// The state machine's part of a live move, an online migration from a running etcd or kine (the *source*). Until the
// switch to Regent, the store must be an exact replica of the source. MovingStore executes the move's commands
// (move_commands.h), which copy the source's data and change the phase, and keeps the move's replicated record. It also
// tells the state machine which other commands to refuse, because they would change data that the source owns.
//
// Owner: the apply loop. published() may be called from any thread.
#pragma once

#include <memory>

#include "storage/mvcc/published.h"
#include "storage/state/move_commands.h"
#include "storage/state/state_machine.h"
#include "storage/state/users.h"

namespace regent::storage {

class MovingStore {
 public:
  // What a command may change and must know while its log entry is applied.
  struct Entry {
    Mvcc& mvcc;
    Users& users;
    ApplyOutcome& outcome;
    bool has_archive = false;  // the cluster has an archive (a continuous backup), which rules out following a source
  };

  void Load(const Engine& engine);  // reads the move's record from the store. A malformed row ends the process

  // Executes a command of the move. Returns the number of revisions that the caller must now skip, so that the cluster
  // does not reuse revisions that clients may have seen. That number is 0, except at a switch that follows a postponed
  // skip (see Owe) or happens because the source is gone. Aborted: the command is outdated.
  absl::StatusOr<int64_t> Execute(const api::MoveRequest& command, const Entry& entry);
  // Returns FailedPrecondition for a change of users or roles, or for a command of the archive, if the move's phase
  // forbids clients' writes to the store. Otherwise, returns OK. The caller itself refuses changes of keys and leases,
  // by state().TakesWrites().
  absl::Status Admit(const api::WriteRequest& request) const;
  // Call it before skipping revisions, as a recovery from a lost quorum does to avoid reusing those of the lost
  // members. While the store copies the source, it must keep the source's revisions. The function then postpones the
  // skip until the switch, and returns true. False: the caller must skip the revisions now.
  bool Owe(int64_t revisions, const Entry& entry);

  const MoveState& state() const { return record_.state; }
  // Makes the record visible through published(). Call it after the applied entries are written to the engine, and
  // before readers get the view of the store that contains them.
  void Publish();
  std::shared_ptr<const MoveRecord> published() const { return published_.Load(); }  // null: there is no move

 private:
  absl::Status SetSource(const api::MoveRequest& command, const Entry& entry);
  absl::StatusOr<int64_t> ChangePhase(const api::MoveRequest& command, const Entry& entry);
  absl::Status AddReport(const api::MoveRequest& command, const Entry& entry);
  absl::Status SetRow(std::string_view row, const std::string& value, const Entry& entry);
  void WriteRow(std::string_view row, const std::string& value, const Entry& entry);
  void WriteState(const Entry& entry) { WriteRow(kMoveStateRow, EncodeMoveState(record_), entry); }

  MoveRecord record_;
  bool is_changed_ = false;
  Published<const MoveRecord> published_;
};

}  // namespace regent::storage
