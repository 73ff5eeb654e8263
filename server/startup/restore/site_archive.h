// The archive that a site file names, for the commands that read it without a server. All calls block.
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
  std::unique_ptr<storage::Bucket> bucket;  // once it has answered, it outlasts an outage of 15 minutes
  storage::Catalog catalog;
  double listed_at = 0;  // Unix seconds, by the bucket's clock if that differs from this machine's

  // Errors name the place.
  static absl::StatusOr<SiteArchive> Open(const SiteFile& site);

  // The result shows on `line` how much of `total_bytes` it has downloaded.
  storage::ArchiveSource ShowingProgress(const TerminalLine& line, std::string verb, uint64_t total_bytes) const;
};

}  // namespace regent::server
