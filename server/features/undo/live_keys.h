// The blocking calls that an undo job makes to its own member. It writes as the user root, who exists whenever authentication
// is enabled: access to the control socket already implies access to the data directory.
//
// Errors: those of the backend, and Cancelled. Owner: the job's thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/service/backend.h"
#include "server/features/undo/undo_progress.h"
#include "server/features/undo/undo_rules.h"

namespace regent::server {

class LiveKeys final : public PresentKeys {
 public:
  LiveKeys(api::Backend& backend, UndoProgress& progress) : backend_(backend), progress_(progress) {}

  // Later reads see all that the cluster has acknowledged before this call.
  absl::Status CatchUp();
  int64_t revision() const { return backend_.CurrentHeader().revision.value; }
  absl::StatusOr<std::optional<UndoKey>> Find(std::string_view key) override;
  absl::Status Visit(const std::string& prefix, absl::FunctionRef<bool(const UndoKey&)> visit) override;
  absl::StatusOr<bool> IsTerminating(std::string_view name);  // of a namespace
  // Both make one transaction, and return its revision. 0: a key exists, or has another create_revision, so nothing has changed.
  absl::StatusOr<int64_t> Create(std::span<const UndoKey> keys);
  absl::StatusOr<int64_t> Delete(const UndoKey& key);

 private:
  absl::StatusOr<std::vector<UndoKey>> Read(api::RangeRequest request);
  absl::StatusOr<int64_t> Propose(const api::TxnRequest& txn);

  api::Backend& backend_;
  UndoProgress& progress_;
};

}  // namespace regent::server
