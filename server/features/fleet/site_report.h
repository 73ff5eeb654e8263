// The format of a *site report*: the small object in which a cluster (a *site*) tells `regent fleet` how it is doing.
// Many sites write to one place in a bucket. A report has no key, value or secret. All functions are pure.
//
//   name   = "reports/" SITE "_" TOKEN      SITE is the cluster's name, and TOKEN 16 random hexadecimal digits
//   report = "regent site report 1\n" line* "end\n"
//   line   = "cluster " ID "\n"             the cluster's ID, with 16 hexadecimal digits
//          | "health " WORD "\n"            no_quorum, alarm, degraded, not_ha or healthy
//          | "nodes " COUNT "\n"            the members and spares
//          | "responding " COUNT "\n"       those of them that respond
//          | "outage " SECONDS "\n"         for how long the writer has had no quorum
//          | "backup " SECONDS "\n"         the age of the newest backup
//          | "version " TEXT "\n"           one line for each version that a node runs
//          | "warning " TEXT "\n"           one line for each warning
//
// The first four lines are required. A reader skips lines that it does not know.
//
// A report contains no time of day. Readers date it by the bucket's clock, so a site's clock cannot make it look alive.
// Each process writes under a token of its own, because some buckets accept one write a second to a name. The token
// changes from time to time, because some buckets keep at most 1,000 versions of a name.
//
// A report may come from a stolen machine. So the parser limits the number and the length of all texts, and makes them
// printable.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/admin/status_document.h"

namespace regent::server {

inline constexpr char kSiteReportFolder[] = "reports/";
inline constexpr size_t kSiteReportBytesMax = 8 << 10;  // for readers; EncodeSiteReport needs at most 1.5 KiB
inline constexpr std::chrono::seconds kSiteSilentAfter = std::chrono::minutes(15);  // without a report, by default

struct SiteReport {
  uint64_t cluster_id = 0;
  SiteHealth health = SiteHealth::kUnknown;
  uint32_t nodes = 0;
  uint32_t responding = 0;
  uint32_t outage_seconds = 0;
  std::optional<uint32_t> backup_age_seconds;  // nullopt: the writer knows of no backup
  std::set<std::string> versions;
  std::vector<std::string> warnings;  // the most important first
  bool operator==(const SiteReport&) const = default;
};

// Shortens long texts, and leaves out versions and warnings beyond the first few.
std::string EncodeSiteReport(const SiteReport& report);
// The error is DataLoss, and quotes nothing from `bytes`.
absl::StatusOr<SiteReport> ParseSiteReport(std::string_view bytes);

std::string SiteReportPrefix(std::string_view site);  // "reports/SITE_"
std::string SiteReportName(std::string_view site, uint64_t token);
// The site to which any object in kSiteReportFolder belongs, as short and printable text.
std::string SiteOfObject(std::string_view name);
bool IsSiteReportName(std::string_view name);

}  // namespace regent::server
