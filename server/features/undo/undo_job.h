// One run of `regent archive undo`, which brings a deleted Kubernetes namespace or key prefix back into the running
// cluster from the archive, the cluster's continuous backup. The job takes these steps:
//
//   1. It waits until the archive has the latest changes, unless the operator has named an older state.
//   2. It chooses the target, the past state from which the keys return; by default, just before the last deletion.
//   3. It reads the target's keys, decides which of them to create (undo_rules.h), and prints this plan.
//   4. If the operator has passed --yes, it creates the keys (undo_writer.h).
//
// Nothing is written until all keys have been read.
//
// The same job can also take an undo back, given the same namespace or prefix, the same target, and the revisions at
// which the undo wrote. It then deletes the keys that were created at these revisions and still have the archived value
// or UID.
#pragma once

#include <functional>
#include <memory>

#include "api/service/backend.h"
#include "server/features/archive/archive_control.h"
#include "server/features/undo/undo_messages.h"
#include "server/features/undo/undo_progress.h"
#include "storage/archive/replay.h"

namespace regent::server {

// What a job uses of its member.
struct UndoParts {
  api::Backend& backend;  // reads and writes the running cluster
  ArchiveControl& archive;
  storage::ScratchFile scratch;  // the place for temporary files
  std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)> open_bucket;
  size_t request_bytes_max = 0;  // --max-request-bytes
};

// Runs the job that `order` describes, and blocks until it has ended. `progress` receives the output, and can cancel
// the job. The message of an error is meant for the operator.
absl::Status RunUndoJob(const UndoParts& parts, const UndoOrder& order, UndoProgress& progress);

}  // namespace regent::server
