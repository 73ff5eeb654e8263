// The interface through which operators' commands, such as `regent archive start` and `regent archive undo`, control
// the archive on a member. The archive is the cluster's continuous backup to a bucket. Archiver implements this
// interface.
//
// A site file holds the bucket's address, its credentials and the encryption key. A timeline is everything that is
// uploaded since one start of the archive.
//
// Threads: any. `done` runs on a loop of the member and must not block. The functions with `done` propose a command
// through Raft, so they can fail like any write. All of them but Begin fail with NotFound if there is no archive.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/base/bucket/open_bucket.h"
#include "server/features/archive/archive_status.h"

namespace regent::server {

class ArchiveControl {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // Everything that is needed to read the archive. It contains secrets, and must not leave the process.
  struct Access {
    BucketOptions bucket;  // from the site file, with the cluster's settings for the rate limit and the proxy
    storage::ArchiveKey key;
    uint64_t timeline = 0;
  };

  virtual ~ArchiveControl() = default;

  // These return the archive's status and its Access, as of the Raft entries that this member has applied. They return
  // null or nullopt if the cluster has no archive.
  virtual std::shared_ptr<const ArchiveStatus> status() const = 0;
  virtual std::optional<Access> access() const = 0;
  virtual std::optional<SiteFile> site_file() const = 0;  // likewise, as the operator has given it

  // Starts the archive on a new timeline. If an archive already runs with the same key and destination
  // (BucketPlace::to), only replaces the rest of its site file, such as the credentials. Does not test the bucket.
  // AlreadyExists: a different archive runs. FailedPrecondition: the cluster's command format (the version of its Raft
  // commands) is too old for an archive.
  virtual void Begin(const SiteFile& site, Done done) = 0;
  // Stops the archive. The cluster forgets the site file, and all members delete their spools (the objects that wait on
  // disk for their upload). The bucket keeps its objects.
  virtual void End(Done done) = 0;
  // Clears the archive's incident, a fault that the status reports until the operator runs `regent confirm`.
  virtual void Confirm(Done done) = 0;
  // Archives all changes that this member has applied, without waiting for the next interval. The result is the number
  // of a restore point, an agreed revision that covers these changes. They are in the bucket once
  // ArchiveProgress::restorable has reached that number. If there are no new changes, `done` runs at once, on the
  // caller's thread.
  virtual void MakeRestorePoint(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) = 0;
};

}  // namespace regent::server
