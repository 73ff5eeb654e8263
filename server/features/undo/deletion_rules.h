// Finds the revision at which the last deletion of a scope began, from changes that are added newest first. It is pure.
//
//   scope                          the deletion began with
//   a prefix                       the last revision that deleted one of its keys
//   a namespace                    the change to Terminating before the last delete of its key; without one, that delete
//   the same, encrypted at rest    the last write of its key before its ServiceAccount "default" was deleted
//
// The last rule holds because Kubernetes' controller deletes the content before it writes the namespace's status. Changes after
// the last delete are ignored, so an undo that is repeated finds the same revision.
#pragma once

#include <cstdint>
#include <optional>

#include "server/base/kubernetes/kubernetes_object.h"
#include "server/features/undo/undo_messages.h"
#include "storage/archive/archive_reader.h"

namespace regent::server {

struct DeletionClue {
  enum class Kind : uint8_t { kKeyDeleted, kNamespaceDeleted, kAccountDeleted, kNamespaceWritten };
  Kind kind = Kind::kKeyDeleted;
  int64_t revision = 0;
  // Of a write:
  NamespacePhase phase = NamespacePhase::kUnreadable;
  int64_t create_revision = 0;
  int64_t version = 0;
};

// nullopt: the change says nothing about the deletion.
std::optional<DeletionClue> ClueOf(const UndoScope& scope, const storage::ArchivedChange& change);

class DeletionRules {
 public:
  enum class State : uint8_t { kSeeksDelete, kSeeksBeginning, kFound, kUndecidable };

  // Adding the oldest write again does no harm.
  void AddOlder(const DeletionClue& clue);
  // Whether this write may be added at once, because no change after it is still needed.
  bool CanSkipTo(const DeletionClue& write) const;

  State state() const { return state_; }
  bool has_ended() const { return state_ == State::kFound || state_ == State::kUndecidable; }
  int64_t revision() const { return revision_; }  // REQUIRES: kFound

 private:
  void AddWrite(const DeletionClue& write);

  State state_ = State::kSeeksDelete;
  int64_t revision_ = 0;
  bool is_account_deleted_ = false;
  std::optional<DeletionClue> oldest_write_;
};

}  // namespace regent::server
