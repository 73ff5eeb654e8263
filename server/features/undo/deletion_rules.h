// `regent archive undo` brings deleted keys back from the archive, the cluster's continuous backup. If the operator
// names no revision or time, undo uses the state just before the last deletion began. That is not obvious, because
// Kubernetes deletes a namespace over many revisions. These rules find the revision. They are pure: the caller reads
// the archived changes newest first, converts each with ClueOf, and passes the clues to DeletionRules until has_ended()
// is true.
//
// The scope is the set of keys to bring back:
//
//   scope                           the deletion began with
//   a key prefix                    the last revision that deleted one of its keys
//   a namespace                     the change of the Namespace object to Terminating that led to its last delete;
//                                   if it never was Terminating, that delete itself
//   a namespace, encrypted at rest  the last write of the Namespace object before its ServiceAccount "default" was
//                                   deleted
//
// Encryption hides whether a namespace is Terminating. But Kubernetes deletes the content, including that
// ServiceAccount, before it writes the Namespace object again, so the write in the last rule is the change to
// Terminating. Changes after the last delete are ignored, so a repeated undo finds the same revision.
#pragma once

#include <cstdint>
#include <optional>

#include "server/base/kubernetes/kubernetes_object.h"
#include "server/features/undo/undo_messages.h"
#include "storage/archive/archive_reader.h"

namespace regent::server {

// An archived change that matters for the rules above.
struct DeletionClue {
  // In this order: a key with the prefix was deleted, the Namespace object was deleted, its ServiceAccount "default"
  // was deleted, or the Namespace object was written.
  enum class Kind : uint8_t { kKeyDeleted, kNamespaceDeleted, kAccountDeleted, kNamespaceWritten };
  Kind kind = Kind::kKeyDeleted;
  int64_t revision = 0;
  // Only for kNamespaceWritten, the state of the Namespace object after the write:
  NamespacePhase phase = NamespacePhase::kUnreadable;
  int64_t create_revision = 0;
  int64_t version = 0;
};

// Returns the clue that `change` gives about the deletion of `scope`; nullopt if the change is irrelevant.
std::optional<DeletionClue> ClueOf(const UndoScope& scope, const storage::ArchivedChange& change);

class DeletionRules {
 public:
  // kSeeksDelete: no delete was seen yet. kSeeksBeginning: the namespace's delete was seen, but not yet its change to
  // Terminating. kFound: revision() is the result. kUndecidable: unreadable values hide when the deletion began.
  enum class State : uint8_t { kSeeksDelete, kSeeksBeginning, kFound, kUndecidable };

  // Adds a clue that is older than all clues so far. Adding the oldest write a second time does no harm.
  void AddOlder(const DeletionClue& clue);
  // A shortcut for a caller that has found an older `write` of the Namespace object in a full copy of the keys. Returns
  // whether the caller may add `write` next, without reading the changes in between. That is the case if `write` has
  // the phase Active, and its version directly precedes that of the oldest write added so far.
  bool CanSkipTo(const DeletionClue& write) const;

  State state() const { return state_; }
  bool has_ended() const { return state_ == State::kFound || state_ == State::kUndecidable; }
  int64_t revision() const { return revision_; }  // where the deletion began. REQUIRES: the state is kFound

 private:
  void AddWrite(const DeletionClue& write);

  State state_ = State::kSeeksDelete;
  int64_t revision_ = 0;
  bool is_account_deleted_ = false;
  std::optional<DeletionClue> oldest_write_;
};

}  // namespace regent::server
