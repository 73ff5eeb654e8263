// The archive as operators see it on one member. It contains no secret. Times are as in storage/cluster/archive_rows.h.
#pragma once

#include <cstdint>
#include <string>

#include "storage/cluster/archive_rows.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

struct ArchiveStatus {
  // Of the cluster:
  std::string to;  // as BucketPlace::to
  uint64_t timeline = 0;
  storage::ArchiveSettings settings;
  storage::ArchiveProgress progress;  // without `restorable`, there is no complete base
  storage::RestorePoint newest;
  std::string incident;  // waits for `regent confirm`; empty: none

  // Of this member:
  int64_t now = 0;
  // For how long changes have not been restorable; 0 while the archive has all of them.
  int64_t age_seconds = 0;
  int64_t clock_error_seconds = 0;  // its clock minus that of the bucket; 0: they agree, or it is unknown
  uint64_t spool_bytes = 0;
  uint64_t base_sent_bytes = 0;  // of a base that it is sending
  std::string error;             // why it cannot use the bucket; empty: it can
};

}  // namespace regent::server
