#include "server/cli/archive/archive_reading.h"

#include <unistd.h>

#include <cstdlib>
#include <iostream>

#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/base/bucket/site_files.h"
#include "server/base/runtime/json_object.h"
#include "server/cli/command_line.h"
#include "server/startup/restore/site_archive.h"
#include "storage/archive/verify.h"
#include "storage/disk/hex.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

enum class ReportForm : uint8_t { kText, kJson };

// The states between the two restore points cannot be restored.
struct ListedHole {
  storage::RestorePoint from;
  storage::RestorePoint to;
  std::string cause;
};

std::vector<ListedHole> HolesIn(const storage::ArchiveHistory& history) {
  std::vector<ListedHole> holes;
  for (size_t index = 1; index < history.restore_points.size(); ++index) {
    const storage::ArchivedRestorePoint& before = history.restore_points[index - 1];
    if (history.restore_points[index].is_continued) continue;
    if (before.is_restorable())
      holes.push_back({before.restore_point(), {}, storage::MissingLogText(history, index).value_or("")});
    if (!holes.empty()) holes.back().to = history.restore_points[index].restore_point();
  }
  return holes;
}

std::string ArrayOfJson(const std::vector<std::string>& elements) { return "[" + absl::StrJoin(elements, ",") + "]"; }

JsonObject BetweenRestorePointsJson(const storage::RestorePoint& from, const storage::RestorePoint& to) {
  return JsonObject()
      .Number("from_revision", from.revision)
      .Number("from_time", from.time)
      .Number("to_revision", to.revision)
      .Number("to_time", to.time);
}

std::string ArchivedHistoryJson(const storage::ArchiveHistory& history) {
  std::vector<std::string> spans, holes, bases;
  spans.reserve(history.spans.size());
  for (const auto& [from, to] : history.spans) spans.push_back(BetweenRestorePointsJson(from, to).Take());
  for (const auto& [from, to, cause] : HolesIn(history))
    holes.push_back(BetweenRestorePointsJson(from, to).Text("cause", cause).Take());
  for (const storage::ArchivedRestorePoint& one : history.restore_points) {
    if (!one.base.is_complete) continue;
    bases.push_back(JsonObject()
                        .Number("revision", one.restore_point().revision)
                        .Number("time", one.restore_point().time)
                        .Number("bytes", one.base.bytes)
                        .Take());
  }
  return JsonObject()
      .Text("id", storage::ToHex(history.id))
      .Text("timeline", storage::ToHex(history.timeline))
      .Json("spans", ArrayOfJson(spans))
      .Json("holes", ArrayOfJson(holes))
      .Json("bases", ArrayOfJson(bases))
      .Take();
}

void PrintArchivedHistory(const storage::ArchiveHistory& history) {
  std::cout << "\nTimeline " << storage::ToHex(history.id)
            << (history.id == history.timeline ? "" : ", a branch of " + storage::ToHex(history.timeline)) << "\n";
  if (history.spans.empty()) std::cout << "  " << storage::MissingBaseText(history) << "\n";
  const std::vector<ListedHole> holes = HolesIn(history);  // one after each span, except perhaps the last
  for (size_t index = 0; index < history.spans.size(); ++index) {
    const auto& [from, to] = history.spans[index];
    std::cout << "  restorable  " << storage::RestorePointText(from) << " to " << storage::RestorePointText(to) << "\n";
    if (index >= holes.size()) continue;
    std::cout << "  hole        up to " << storage::RestorePointText(holes[index].to) << ": " << holes[index].cause
              << "\n";
  }
  for (const storage::ArchivedRestorePoint& one : history.restore_points) {
    if (one.base.is_complete)
      std::cout << "  base        " << storage::RestorePointText(one.restore_point()) << ", "
                << BytesText(one.base.bytes) << "\n";
  }
}

absl::Status ListArchive(const SiteArchive& archive, ReportForm form) {
  const storage::Catalog& catalog = archive.catalog;
  if (form == ReportForm::kJson) {
    std::vector<std::string> histories;
    histories.reserve(catalog.histories.size());
    for (const storage::ArchiveHistory& history : catalog.histories) histories.push_back(ArchivedHistoryJson(history));
    std::cout << JsonObject()
                     .Text("to", archive.site.place.to)
                     .Number("bytes", catalog.bytes)
                     .Json("timelines", ArrayOfJson(histories))
                     .Number("timelines_of_other_keys", catalog.foreign_timelines)
                     .Take()
              << "\n";
    return absl::OkStatus();
  }
  std::cout << "The archive in " << Printable(archive.site.place.to) << " has " << BytesText(catalog.bytes) << ".\n";
  for (const storage::ArchiveHistory& history : catalog.histories) PrintArchivedHistory(history);
  if (catalog.foreign_timelines > 0)
    std::cout << "\nTimelines of other keys, which are not shown: " << catalog.foreign_timelines << "\n";
  return absl::OkStatus();
}

absl::Status VerifyWholeArchive(const SiteArchive& archive, ReportForm form) {
  storage::PosixFiles files;
  const char* const given = secure_getenv("TMPDIR");
  const std::string folder = given == nullptr || *given == '\0' ? "/var/tmp" : given;  // /tmp is often in memory
  const storage::ScratchFile scratch{files, folder + "/regent-verify-" + std::to_string(getpid())};
  const TerminalLine line;
  const storage::ArchiveSource source = archive.ShowingProgress(line, "verifying", archive.catalog.bytes);
  REGENT_ASSIGN_OR_RETURN(const storage::ArchiveFindings findings,
                          storage::VerifyArchive(source, archive.catalog, scratch));
  line.Show("");
  const bool is_intact = findings.problems.empty();
  if (form == ReportForm::kJson) {
    std::cout << JsonObject()
                     .Text("to", archive.site.place.to)
                     .Number("bytes", archive.catalog.bytes)
                     .Flag("ok", is_intact)
                     .Texts("problems", findings.problems)
                     .Texts("warnings", findings.warnings)
                     .Take()
              << "\n";
  } else {
    for (const std::string& warning : findings.warnings) std::cout << "warning: " << Printable(warning) << "\n";
    for (const std::string& problem : findings.problems) std::cout << "problem: " << Printable(problem) << "\n";
    if (is_intact)
      std::cout << "The archive in " << Printable(archive.site.place.to)
                << " is intact: " << BytesText(archive.catalog.bytes) << " were verified.\n";
  }
  if (is_intact) return absl::OkStatus();
  return absl::DataLossError("objects in " + archive.site.place.to +
                             " are damaged or missing. Put them back from a copy of the bucket, if there is one. "
                             "States from the next intact base on do not need them");
}

using ReadingAction = absl::Status (*)(const SiteArchive&, ReportForm);

absl::Status WithArchiveOf(const std::string& path, ReadingAction action, PlaceFlags flags) {
  const ReportForm form = flags.erase("json") > 0 ? ReportForm::kJson : ReportForm::kText;
  REGENT_ASSIGN_OR_RETURN(const SiteFile site, ReadSiteFile(path, flags));
  REGENT_ASSIGN_OR_RETURN(const SiteArchive archive, SiteArchive::Open(site));
  return action(archive, form);
}

SubCommand DescribeReading(std::string_view name, std::string_view help) {
  return {.name = name,
          .help = help,
          .flags = {"--json", "--credentials", "--endpoint", "--region", "--cacert", "--proxy"},
          .text = "Usage: regent " + std::string(name) + " FILE [--json]\n\n" + std::string(help) +
                  "\nFILE is the site file. The command needs no server, and changes nothing.\n\n"
                  "  --json   print the result for programs\n"
                  "  --credentials FILE, --endpoint URL, --region NAME, --cacert FILE, --proxy URL\n"
                  "           replace the values of the site file, as in regent archive start\n\nExit code: 0 success, "
                  "1 failure, 2 wrong usage.\n\nExamples:\n  regent " +
                  std::string(name) + " site.archive\n"};
}

int RunReading(const SubCommand& command, ReadingAction action, const std::vector<std::string>& words) {
  const std::string_view name = command.name;
  const std::vector<std::string_view> flags = {
      "--json", "--credentials=", "--endpoint=", "--region=", "--cacert=", "--proxy="};
  SplitArguments split = Split({.name = name, .flags = flags, .asks_server = false}, words);
  if (split.help) {
    std::cout << command.text;
    return 0;
  }
  if (split.error.empty() && split.words.size() != 1) split.error = "name one site file";
  if (!split.error.empty()) {
    std::cerr << UsageErrorText(name, split.error);
    return 2;
  }
  absl::Status status = WithArchiveOf(split.words[0], action, {split.flags.begin(), split.flags.end()});
  if (!std::cout.flush()) status.Update(absl::InternalError("cannot write to the standard output"));
  if (status.ok()) return 0;
  std::cerr << "regent " << name << ": " << Printable(std::string(status.message())) << "\n";
  return 1;
}

}  // namespace

int RunArchiveList(const std::vector<std::string>& words) {
  return RunReading(DescribeArchiveList(), ListArchive, words);
}

int RunArchiveVerify(const std::vector<std::string>& words) {
  return RunReading(DescribeArchiveVerify(), VerifyWholeArchive, words);
}

SubCommand DescribeArchiveList() {
  return DescribeReading("archive list",
                         "Show the revisions and times that can be restored, by the names of the objects.");
}

SubCommand DescribeArchiveVerify() {
  return DescribeReading("archive verify",
                         "Download the whole archive, replay it, and name each object that is damaged or missing.");
}

}  // namespace regent::server
