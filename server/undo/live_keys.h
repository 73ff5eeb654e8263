// The blocking calls that an undo job makes to its own member. It writes as the user root, who exists whenever authentication
// is enabled: access to the control socket already implies access to the data directory.
//
// Errors: those of the backend, and Cancelled. Owner: the job's thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/service/backend.h"
#include "server/undo/undo_progress.h"

namespace regent::server {

class LiveKeys {
 public:
  LiveKeys(api::Backend& backend, UndoProgress& progress) : backend_(backend), progress_(progress) {}

  // Later reads see all that the cluster has acknowledged before this call.
  absl::Status CatchUp();
  absl::StatusOr<bool> Exists(std::string_view key);
  absl::StatusOr<bool> IsTerminating(std::string_view name);  // of a namespace
  // One transaction. False: the key exists, and is unchanged.
  absl::StatusOr<bool> Create(std::string_view key, std::string_view value);

 private:
  absl::StatusOr<api::RangeResult> Read(api::RangeRequest request);

  api::Backend& backend_;
  UndoProgress& progress_;
};

}  // namespace regent::server
