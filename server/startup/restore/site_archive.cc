#include "server/startup/restore/site_archive.h"

#include <algorithm>
#include <cmath>
#include <iostream>
#include <utility>

#include "server/base/bucket/open_bucket.h"
#include "server/base/runtime/clock.h"

namespace regent::server {
namespace {

constexpr int kRetriesOfOutage = 35;  // 15 minutes
constexpr double kAgreeingClockSeconds = 5;

}  // namespace

absl::StatusOr<SiteArchive> SiteArchive::Open(const SiteFile& site) {
  const TerminalLine line;
  line.Show("listing " + site.place.to);
  const auto tell = [](const absl::Status& cause) {
    TerminalLine().Show("");
    std::cerr << "Trying again for 15 minutes: " << cause.message() << "\n";
  };
  std::unique_ptr<storage::Bucket> bucket =
      OpenBucketForReading({.place = site.place}, {.retries = kRetriesOfOutage, .on_outage = tell});
  absl::StatusOr<storage::Catalog> catalog = storage::ReadCatalog(*bucket, site.key);
  const std::optional<int64_t> shown = bucket->answered_at();
  const double offset = shown.has_value() ? static_cast<double>(*shown) - UnixSeconds() : 0;
  if (catalog.ok())
    return SiteArchive{site, std::move(bucket), *std::move(catalog),
                       std::abs(offset) > kAgreeingClockSeconds ? offset : 0};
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
