// Gives an undo job blocking access to the keys of the running cluster. The job (`regent archive undo`) brings deleted
// keys back from a backup. It runs on a thread of its own inside a member, and this class wraps that member's
// asynchronous api::Backend for it.
//
// If authentication is enabled, the job writes as the user root, which then always exists. That grants the operator
// nothing new: access to the control socket, which starts the job, already implies access to the data directory.
//
// Errors: those of the backend, and Cancelled if the job is cancelled through `progress`. Owner: the job's thread.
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

  // Reads are served from this member's store, and may be stale. After this call, they see every write that the cluster
  // had acknowledged before the call.
  absl::Status CatchUp();
  // The current revision of this member's store.
  int64_t revision() const { return backend_.CurrentHeader().revision.value; }
  // Reads one key; nullopt if it does not exist.
  absl::StatusOr<std::optional<UndoKey>> Find(std::string_view key) override;
  // Visits the keys with `prefix` in ascending order, until `visit` returns false.
  absl::Status Visit(const std::string& prefix, absl::FunctionRef<bool(const UndoKey&)> visit) override;
  // Whether Kubernetes is deleting the namespace `name`. If the Namespace object is encrypted, the namespace counts as
  // terminating if that object has changed since its creation and its ServiceAccount "default" is absent.
  absl::StatusOr<bool> IsTerminating(std::string_view name);
  // Creates all `keys` in one transaction, and returns its revision. Returns 0 and changes nothing if any of the keys
  // exists.
  absl::StatusOr<int64_t> Create(std::span<const UndoKey> keys);
  // Writes the key's value again if the key has not changed since `revision`, so that watchers get an event for it.
  absl::Status Touch(const UndoKey& key, int64_t revision);
  // Deletes the key in one transaction, and returns its revision. Returns 0 and changes nothing if the key is absent,
  // or has another create revision than `key`.
  absl::StatusOr<int64_t> Delete(const UndoKey& key);

 private:
  absl::StatusOr<std::vector<UndoKey>> Read(api::RangeRequest request);
  absl::StatusOr<int64_t> Propose(const api::TxnRequest& txn);

  api::Backend& backend_;
  UndoProgress& progress_;
};

}  // namespace regent::server
