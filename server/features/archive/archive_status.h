// The state of the archive (the cluster's continuous backup) as one member reports it in `regent status` and in the
// metrics. It contains no secret. Times are Unix seconds by the bucket's clock; 0 means unknown.
#pragma once

#include <cstdint>
#include <string>

#include "storage/cluster/archive_rows.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

struct ArchiveStatus {
  // The same in the whole cluster:
  std::string to;         // the destination: s3://BUCKET/PREFIX, or a directory
  uint64_t timeline = 0;  // the ID under which objects are stored since the archive was started
  storage::ArchiveSettings settings;
  storage::ArchiveProgress progress;  // if `restorable.number` is 0, there is no complete base (full copy)
  storage::RestorePoint newest;       // the newest revision agreed for archiving; perhaps not uploaded yet
  std::string incident;               // a fault that is reported until `regent confirm`; empty: none

  // Specific to this member:
  int64_t now = 0;
  // The archive's lag: for how long new changes have not been restorable. 0 while the archive has all changes.
  int64_t age_seconds = 0;
  int64_t clock_error_seconds = 0;  // the member's clock minus the bucket's; 0: they agree, or it is unknown
  uint64_t spool_bytes = 0;         // the size of the objects that wait on the member's disk for their upload
  uint64_t base_sent_bytes = 0;     // the bytes sent so far of a base that the member is uploading
  std::string error;                // why the member cannot use the bucket; empty: it can
};

}  // namespace regent::server
