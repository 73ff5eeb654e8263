#include "server/features/archive/describe_archive.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>
#include <vector>

#include "server/admin/describe.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr size_t kHolesShown = 3;
constexpr int64_t kArchiveLateSeconds = 600;  // beyond the interval, as in deploy/alerts.yaml

std::string SecondsText(int64_t seconds) { return DurationText(std::chrono::seconds(std::max<int64_t>(seconds, 0))); }

std::string HoleEdgeText(const storage::RestorePoint& restore_point) {
  return restore_point.time == 0 ? "revision " + std::to_string(restore_point.revision) : TimeText(restore_point.time);
}

std::string HoleJson(const storage::ArchiveHole& hole) {
  return JsonObject()
      .Number("from_revision", hole.from.revision)
      .Number("from_time", hole.from.time)
      .Number("to_revision", hole.to.revision)
      .Number("to_time", hole.to.time)
      .Take();
}

// Printable labels and values. `member` is the name of the member whose status it is.
std::vector<std::pair<std::string, std::string>> ArchiveFacts(const ArchiveStatus& archive, const std::string& member) {
  const storage::ArchiveProgress& progress = archive.progress;
  std::vector<std::pair<std::string, std::string>> facts = {
      {"Place", Printable(archive.to) + ", timeline " + storage::ToHex(archive.timeline)}};
  if (progress.oldest != 0) facts.emplace_back("Oldest", TimeText(progress.oldest));
  const size_t hidden = progress.holes.size() - std::min(progress.holes.size(), kHolesShown);
  for (size_t i = progress.holes.size(); i > hidden; --i) {
    const storage::ArchiveHole& hole = progress.holes[i - 1];
    facts.emplace_back("Hole", "from " + HoleEdgeText(hole.from) + " to " + HoleEdgeText(hole.to));
  }
  if (hidden > 0) facts.back().second += ", and " + std::to_string(hidden) + " before";
  std::string verified = progress.verified_at == 0 ? "not yet" : TimeText(progress.verified_at);
  if (archive.settings.metered) verified += "; archive-metered is on, so run regent archive verify elsewhere";
  facts.emplace_back("Verified", std::move(verified));
  if (IsRestorable(archive) && archive.base_sent_bytes > 0)
    facts.emplace_back("New base", BytesText(archive.base_sent_bytes) + " sent");
  if (archive.spool_bytes > 0) facts.emplace_back("Spool", BytesText(archive.spool_bytes) + " on " + member);
  return facts;
}

std::vector<StatusWarning> ArchiveWarnings(const ArchiveStatus& archive, const ClusterStatus& status) {
  const std::string member = NameOf(status, status.member_id);
  const storage::ArchiveProgress& progress = archive.progress;
  std::vector<StatusWarning> warnings;
  const std::string uploader = status.leader == 0 ? "" : " on the leader " + NameOf(status, status.leader);
  if (!progress.error.empty())
    warnings.push_back({.code = "archive_failing",
                        .text = "Uploads to the archive fail" + uploader + ": " + Printable(progress.error)});
  if (!archive.error.empty() && archive.error != progress.error)
    warnings.push_back(
        {.code = "archive_failing", .text = member + " cannot use the archive: " + Printable(archive.error)});
  if (warnings.empty() && archive.age_seconds > archive.settings.interval_seconds + kArchiveLateSeconds) {
    warnings.push_back({.code = "archive_late",
                        .text = "The archive lacks the changes of the last " + SecondsText(archive.age_seconds),
                        .advice = "Check the link to the bucket, and archive-rate"});
  }
  if (!progress.warning.empty())
    warnings.push_back(
        {.code = "archive_attention", .text = "The archive needs attention: " + Printable(progress.warning)});
  if (!archive.incident.empty()) {
    warnings.push_back({.code = "archive_incident",
                        .text = "The archive had an incident: " + Printable(archive.incident),
                        .advice = "When you have seen to it, run regent confirm"});
  }
  if (archive.clock_error_seconds != 0) {
    warnings.push_back({.code = "wrong_clock",
                        .text = "The clock of " + member + " is " + SecondsText(std::abs(archive.clock_error_seconds)) +
                                (archive.clock_error_seconds > 0 ? " ahead of" : " behind") + " that of the bucket",
                        .advice = "The archive uses the bucket's time; correct the wrong clock"});
  }
  return warnings;
}

std::vector<StatusWarning> MissingArchiveWarnings(const ClusterStatus& status) {
  if (!status.expects_archive) return {};
  return {
      {.code = "missing_archive",
       .text = "The cluster has had no archive since its restore",
       .advice = "Run regent archive start FILE with its site file, or regent archive stop if the cluster needs none"}};
}

std::string ArchiveJson(const ArchiveStatus& archive) {
  const storage::ArchiveProgress& progress = archive.progress;
  std::string holes;
  for (const storage::ArchiveHole& hole : progress.holes) holes += (holes.empty() ? "" : ",") + HoleJson(hole);
  return JsonObject()
      .Text("to", archive.to)
      .Text("timeline", storage::ToHex(archive.timeline))
      .Flag("restorable", IsRestorable(archive))
      .Number("restorable_revision", progress.restorable.revision)
      .Number("restorable_time", progress.restorable.time)
      .Number("restorable_mark", progress.restorable.number)
      .Number("newest_revision", archive.newest.revision)
      .Number("newest_mark", archive.newest.number)
      .Number("age_seconds", archive.age_seconds)
      .Number("oldest_time", progress.oldest)
      .Number("base_revision", progress.base.revision)
      .Number("base_time", progress.base.time)
      .Number("base_mark", progress.base.number)
      .Number("base_bytes", progress.base_bytes)
      .Number("log_bytes", progress.log_bytes)
      .Number("base_sent_bytes", archive.base_sent_bytes)
      .Number("spool_bytes", archive.spool_bytes)
      .Json("holes", "[" + holes + "]")
      .Text("error", ArchiveError(archive))
      .Text("warning", progress.warning)
      .Text("incident", archive.incident)
      .Number("verified_time", progress.verified_at)
      .Number("verified_mark", progress.verified_number)
      .Number("clock_error_seconds", archive.clock_error_seconds)
      .Number("interval_seconds", archive.settings.interval_seconds)
      .Number("keep_seconds", archive.settings.keep_seconds)
      .Number("bytes_per_second", archive.settings.bytes_per_second)
      .Flag("metered", archive.settings.metered)
      .Take();
}

}  // namespace

bool IsRestorable(const ArchiveStatus& archive) { return archive.progress.restorable.number != 0; }

const std::string& ArchiveError(const ArchiveStatus& archive) {
  return archive.progress.error.empty() ? archive.error : archive.progress.error;
}

std::string RestorableText(const ArchiveStatus& archive, bool has_quorum) {
  if (!IsRestorable(archive)) {
    return (archive.progress.base.number == 0 ? "the first base is not complete yet"
                                              : "not restorable until a new base is complete") +
           (archive.base_sent_bytes == 0 ? "" : " (" + BytesText(archive.base_sent_bytes) + " sent)");
  }
  if (!has_quorum) return "restorable at least up to revision " + std::to_string(archive.progress.restorable.revision);
  return "restorable up to " + (archive.age_seconds == 0 ? "now" : SecondsText(archive.age_seconds) + " ago") +
         " (revision " + std::to_string(archive.progress.restorable.revision) + ")" +
         (archive.progress.error.empty() ? "" : ", as far as the bucket could be checked");
}

StatusSection DescribeArchive(const ArchiveStatus* archive, const ClusterStatus& status) {
  if (archive == nullptr) return {.warnings = MissingArchiveWarnings(status), .json_name = "archive", .json = "null"};
  StatusSection section{.title = "Archive",
                        .state = RestorableText(*archive, status.quorum),
                        .facts = ArchiveFacts(*archive, NameOf(status, status.member_id)),
                        .warnings = ArchiveWarnings(*archive, status),
                        .json_name = "archive",
                        .json = ArchiveJson(*archive)};
  section.severity = IsRestorable(*archive) && section.warnings.empty() ? Severity::kGood : Severity::kWarning;
  if (!ArchiveError(*archive).empty()) section.severity = Severity::kBad;
  return section;
}

StatusPart ArchiveStatusPart(const ArchiveStatus* archive, const ClusterStatus& status) {
  const StatusSection section = DescribeArchive(archive, status);
  return {
      .text = archive == nullptr ? "The cluster has no archive. regent archive start begins one.\n" : section.Text(),
      .json = section.json,
      .warnings = section.warnings,
      .is_good = archive != nullptr && IsRestorable(*archive)};
}

std::string ArchiveRecoveryWarning(const ArchiveStatus* archive) {
  if (archive == nullptr) return "";
  return "The archive may be newer than this node, which knows it up to revision " +
         std::to_string(archive->newest.revision) +
         ". If regent archive list shows a later one, a restore may lose less.\n";
}

void SetArchiveGauges(const ArchiveStatus& archive, Metrics& metrics) {
  const bool is_enabled = archive.timeline != 0;
  metrics.regent_archive_enabled.Set(is_enabled ? 1 : 0);
  metrics.regent_archive_restorable.Set(IsRestorable(archive) ? 1 : 0);
  metrics.regent_archive_age_seconds.Set(static_cast<double>(archive.age_seconds));
  metrics.regent_archive_interval_seconds.Set(is_enabled ? static_cast<double>(archive.settings.interval_seconds) : 0);
  metrics.regent_archive_revision.Set(static_cast<double>(archive.progress.restorable.revision));
  metrics.regent_archive_holes.Set(static_cast<double>(archive.progress.holes.size()));
  metrics.regent_archive_failing.Set(ArchiveError(archive).empty() ? 0 : 1);
  metrics.regent_archive_incident.Set(archive.incident.empty() ? 0 : 1);
  metrics.regent_archive_verified_timestamp_seconds.Set(static_cast<double>(archive.progress.verified_at));
  metrics.regent_archive_spool_bytes.Set(static_cast<double>(archive.spool_bytes));
}

}  // namespace regent::server
