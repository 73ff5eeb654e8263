#include "server/restore/site_archive.h"

#include <algorithm>
#include <utility>

#include "server/bucket/open_bucket.h"
#include "server/bucket/retrying_bucket.h"

namespace regent::server {

absl::StatusOr<SiteArchive> SiteArchive::Open(const SiteFile& site) {
  const TerminalLine line;
  line.Show("listing " + site.place.to);
  std::unique_ptr<storage::Bucket> bucket = WithRetries(OpenBucket({.place = site.place}));
  absl::StatusOr<storage::Catalog> catalog = storage::ReadCatalog(*bucket, site.key);
  if (catalog.ok()) return SiteArchive{site, std::move(bucket), *std::move(catalog)};
  return absl::Status(catalog.status().code(),
                      "cannot read " + site.place.to + ": " + std::string(catalog.status().message()));
}

storage::ArchiveSource SiteArchive::ShowingProgress(const TerminalLine& line, std::string verb,
                                                    uint64_t total_bytes) const {
  auto show = [&line, verb = std::move(verb), total_bytes, done = uint64_t{0}](uint64_t bytes) mutable {
    if (bytes == 0) return absl::OkStatus();
    done += bytes;
    const uint64_t total = std::max(total_bytes, done);
    line.Show(verb + " " + std::to_string(done * 100 / total) + " % of " + std::to_string((total >> 20) + 1) + " MiB");
    return absl::OkStatus();
  };
  return {*bucket, site.key, std::move(show)};
}

}  // namespace regent::server
