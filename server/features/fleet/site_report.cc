#include "server/features/fleet/site_report.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>

#include "absl/strings/str_cat.h"
#include "server/base/runtime/printable.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr size_t kVersionsMax = 3, kVersionBytesMax = 20;
constexpr size_t kWarningsMax = 5, kWarningBytesMax = 240;
constexpr std::string_view kLastLine = "end\n";

std::string Shortened(std::string_view text, size_t bytes_max) {
  return text.size() <= bytes_max ? Printable(text) : Printable(text.substr(0, bytes_max - 3)) + "...";
}

// Removes the text up to the first `separator` from `text`, and returns it.
std::string_view TakeUntil(char separator, std::string_view& text) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

std::optional<uint32_t> ParseCount(std::string_view text) {
  uint32_t count = 0;
  std::from_chars(text.data(), text.data() + text.size(), count);
  return std::to_string(count) == text ? std::optional(count) : std::nullopt;
}

std::optional<SiteHealth> ParseHealth(std::string_view word) {
  for (const SiteHealth health : {SiteHealth::kNoQuorum, SiteHealth::kAlarm, SiteHealth::kDegraded,
                                  SiteHealth::kNotHighlyAvailable, SiteHealth::kHealthy}) {
    if (SiteHealthName(health) == word) return health;
  }
  return std::nullopt;
}

}  // namespace

std::string EncodeSiteReport(const SiteReport& report) {
  std::string text = absl::StrCat(
      std::string(storage::kSiteReportFormat), "cluster ", storage::ToHex(report.cluster_id), "\nhealth ",
      std::string(SiteHealthName(report.health)), "\nnodes ", report.nodes, "\nresponding ", report.responding, "\n");
  if (report.outage_seconds > 0) absl::StrAppend(&text, "outage ", report.outage_seconds, "\n");
  if (report.backup_age_seconds.has_value()) absl::StrAppend(&text, "backup ", *report.backup_age_seconds, "\n");
  size_t versions = 0;
  for (const std::string& version : report.versions) {
    if (++versions <= kVersionsMax) absl::StrAppend(&text, "version ", Shortened(version, kVersionBytesMax), "\n");
  }
  std::vector<std::string> warnings = report.warnings;
  if (warnings.size() > kWarningsMax) {
    warnings.resize(kWarningsMax - 1);
    warnings.push_back(absl::StrCat(report.warnings.size() - warnings.size(), " more warnings are in regent status"));
  }
  for (const std::string& warning : warnings)
    absl::StrAppend(&text, "warning ", Shortened(warning, kWarningBytesMax), "\n");
  return text.append(kLastLine);
}

absl::StatusOr<SiteReport> ParseSiteReport(std::string_view bytes) {
  if (!bytes.starts_with(storage::kSiteReportFormat))
    return absl::DataLossError("the report is damaged, or needs a newer version of regent fleet");
  SiteReport report;
  std::map<std::string_view, std::string_view> fields = {{"outage", "0"}};
  for (std::string_view rest = bytes; !rest.empty();) {
    std::string_view value = TakeUntil('\n', rest);
    const std::string_view field = TakeUntil(' ', value);
    fields[field] = value;
    if (field == "version" && report.versions.size() < kVersionsMax)
      report.versions.insert(Shortened(value, kVersionBytesMax));
    if (field == "warning" && report.warnings.size() < kWarningsMax)
      report.warnings.push_back(Shortened(value, kWarningBytesMax));
  }
  const std::optional<uint64_t> cluster_id = storage::FromHex(fields["cluster"]);
  const std::optional<SiteHealth> health = ParseHealth(fields["health"]);
  const auto nodes = ParseCount(fields["nodes"]), responding = ParseCount(fields["responding"]);
  const std::optional<uint32_t> outage = ParseCount(fields["outage"]);
  if (!cluster_id || !health || !nodes || !responding || !outage || !bytes.ends_with("\n" + std::string(kLastLine)))
    return absl::DataLossError("the report is damaged");
  report.cluster_id = *cluster_id;
  report.health = *health;
  report.nodes = *nodes;
  report.responding = *responding;
  report.outage_seconds = *outage;
  report.backup_age_seconds = ParseCount(fields["backup"]);
  return report;
}

std::string SiteReportPrefix(std::string_view site) { return kSiteReportFolder + std::string(site) + "_"; }

std::string SiteReportName(std::string_view site, uint64_t token) {
  return SiteReportPrefix(site) + storage::ToHex(token);
}

std::string SiteOfObject(std::string_view name) {
  TakeUntil('/', name);
  return Shortened(TakeUntil('_', name), storage::kClusterNameBytesMax);
}

bool IsSiteReportName(std::string_view name) {
  const std::string site = SiteOfObject(name), prefix = SiteReportPrefix(site);
  return storage::IsClusterName(site) && name.starts_with(prefix) &&
         storage::FromHex(name.substr(prefix.size())).has_value();
}

}  // namespace regent::server
