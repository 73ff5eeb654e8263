// What operators' commands need from the archive of a member. All functions may be called from any thread. `done` runs on a
// loop of the member and must not block. Errors: as for a write.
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

  // How to read the archive. It is a secret, and must not leave the process.
  struct Access {
    BucketOptions bucket;  // with the settings
    storage::ArchiveKey key;
    uint64_t timeline = 0;
  };

  virtual ~ArchiveControl() = default;

  // As applied on this member. Null and nullopt: there is no archive.
  virtual std::shared_ptr<const ArchiveStatus> status() const = 0;
  virtual std::optional<Access> access() const = 0;

  // If the archive runs with this key and BucketPlace::to, the rest of the site file is replaced. Without an archive, a new
  // timeline begins. It does not test the bucket. AlreadyExists: another archive runs. FailedPrecondition: the cluster's command
  // format is too old.
  virtual void Begin(const SiteFile& site, Done done) = 0;
  // The cluster forgets the site file, and all members drop their spools. The bucket keeps its objects.
  virtual void End(Done done) = 0;
  virtual void Confirm(Done done) = 0;  // ends the incident
  // Archives what this member has applied, without waiting for the interval. The result is the number of a restore point: the changes
  // are in the bucket once ArchiveProgress::restorable has reached it.
  virtual void MakeRestorePoint(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) = 0;
};

}  // namespace regent::server
