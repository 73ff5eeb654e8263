#include "server/features/undo/deletion_rules.h"

#include "server/base/kubernetes/kubernetes_keys.h"

namespace regent::server {

std::optional<DeletionClue> ClueOf(const UndoScope& scope, const storage::ArchivedChange& change) {
  using Kind = DeletionClue::Kind;
  if (!scope.Contains(change.key)) return std::nullopt;
  const int64_t revision = change.position.revision;
  const bool is_namespace = scope.is_namespace && change.key == NamespaceKey(scope.name);
  if (change.rest.empty()) {
    if (!scope.is_namespace) return DeletionClue{Kind::kKeyDeleted, revision};
    if (is_namespace) return DeletionClue{Kind::kNamespaceDeleted, revision};
    if (change.key == DefaultAccountKey(scope.name)) return DeletionClue{Kind::kAccountDeleted, revision};
  }
  if (!is_namespace) return std::nullopt;
  return DeletionClue{Kind::kNamespaceWritten, revision, PhaseOfNamespace(change.kv.value),
                      change.kv.create_revision.value, change.kv.version};
}

void DeletionRules::AddOlder(const DeletionClue& clue) {
  using Kind = DeletionClue::Kind;
  if (state_ == State::kSeeksDelete) {
    revision_ = clue.revision;
    if (clue.kind == Kind::kKeyDeleted) state_ = State::kFound;
    if (clue.kind == Kind::kNamespaceDeleted) state_ = State::kSeeksBeginning;
  } else if (state_ == State::kSeeksBeginning) {
    if (clue.kind == Kind::kAccountDeleted) is_account_deleted_ = true;
    if (clue.kind == Kind::kNamespaceWritten) AddWrite(clue);
  }
}

// Kubernetes creates a namespace as active, so version 1 need not be read.
void DeletionRules::AddWrite(const DeletionClue& write) {
  if (write.phase == NamespacePhase::kActive || write.version == 1) {
    const bool is_guess = oldest_write_.has_value() && oldest_write_->phase == NamespacePhase::kUnreadable;
    state_ = is_guess ? State::kUndecidable : State::kFound;
    return;
  }
  oldest_write_ = write;
  revision_ = write.revision;
  if (write.phase == NamespacePhase::kTerminating ? write.version == 2 : is_account_deleted_) state_ = State::kFound;
}

bool DeletionRules::CanSkipTo(const DeletionClue& write) const {
  return oldest_write_.has_value() && write.phase == NamespacePhase::kActive &&
         write.create_revision == oldest_write_->create_revision && write.version + 1 == oldest_write_->version;
}

}  // namespace regent::server
