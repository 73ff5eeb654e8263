// Opens the archive, the cluster's continuous backup in a bucket, for commands that read it without a running server,
// such as a restore. The *site file* tells them the bucket's address, the credentials and the encryption key. All calls
// block.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/base/bucket/site_file.h"
#include "server/base/runtime/terminal_line.h"
#include "storage/archive/archive_reader.h"
#include "storage/archive/catalog.h"

namespace regent::server {

struct SiteArchive {
  SiteFile site;
  std::unique_ptr<storage::Bucket> bucket;  // after its first answer, it retries through outages of 15 minutes
  storage::Catalog catalog;                 // what the archive contains
  double clock_offset = 0;  // the seconds by which the bucket's clock is ahead of this machine's; 0: they agree

  // Connects to the bucket, and reads the catalog. Errors name the bucket.
  static absl::StatusOr<SiteArchive> Open(const SiteFile& site);

  // Returns a source for reading the archive's objects, which shows on `line` how much of `total_bytes` it has
  // downloaded, as "VERB 40 % of 120 MiB". This object and `line` must outlive the result.
  storage::ArchiveSource ShowingProgress(const TerminalLine& line, std::string verb, uint64_t total_bytes) const;
};

}  // namespace regent::server
