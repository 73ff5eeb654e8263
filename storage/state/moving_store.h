// The state machine's part of a live move: executes its commands (move_commands.h), and keeps all others from changing what the
// source owns.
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
  // The current entry.
  struct Entry {
    Mvcc& mvcc;
    Users& users;
    ApplyOutcome& outcome;
    bool has_archive = false;
  };

  void Load(const Engine& engine);  // a malformed row ends the process

  // Returns the number of revisions that the caller must skip now.
  absl::StatusOr<int64_t> Execute(const api::MoveRequest& command, const Entry& entry);
  // For the commands about users and the archive.
  absl::Status Admit(const api::WriteRequest& request) const;
  // True if the revisions cannot be skipped now. The switch does it then.
  bool Owe(int64_t revisions, const Entry& entry);

  const MoveState& state() const { return record_.state; }
  // Call it after the batch of a turn is written, and before its view is published.
  void Publish();
  std::shared_ptr<const MoveRecord> published() const { return published_.Load(); }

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
