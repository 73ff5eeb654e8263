#include "server/features/fleet/fleet_output.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/contract/hexadecimal.h"
#include "server/admin/describe.h"
#include "server/admin/status_html.h"
#include "server/admin/status_page.h"
#include "server/admin/text_table.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {
namespace {

constexpr size_t kColumnWidthMax = 24;  // a longer text shifts only its own row

std::string HealthText(SiteHealth health) {
  if (health == SiteHealth::kNoQuorum) return "no quorum";
  return health == SiteHealth::kNotHighlyAvailable ? "not highly available" : std::string(SiteHealthName(health));
}

std::vector<std::string> VersionsOf(const FleetSite& site) {
  if (!site.report.has_value()) return {};
  return {site.report->versions.begin(), site.report->versions.end()};
}

TableRow CellsOf(const FleetSite& site) {
  const auto age = [](std::optional<int64_t> seconds) {
    return seconds.has_value() ? DurationText(std::chrono::seconds(*seconds)) : "unknown";
  };
  return {site.name,
          HealthText(site.health),
          site.report.has_value() ? absl::StrCat(site.report->responding, " of ", site.report->nodes) : "unknown",
          VersionsOf(site).empty() ? "unknown" : ListText(VersionsOf(site), ""),
          age(site.backup_age_seconds),
          age(site.silent_seconds)};
}

std::vector<std::string> NotesOf(const FleetSite& site) {
  std::vector<std::string> notes = site.warnings;
  if (site.health == SiteHealth::kSilent)
    notes.insert(notes.begin(), "Last report: " + HealthText(site.report->health));
  return notes;
}

std::string FleetHeadline(const Fleet& fleet) {
  const size_t count = CountNeedingPerson(fleet);
  return absl::StrCat(CountText(count), " of ", CountText(fleet.sites.size()),
                      fleet.sites.size() == 1 ? " site" : " sites",
                      count == 1 || fleet.sites.size() == 1 ? " needs" : " need", " attention");
}

std::string SiteJson(const FleetSite& site) {
  const auto number = [](std::optional<int64_t> value) { return value.has_value() ? std::to_string(*value) : "null"; };
  const SiteReport report = site.report.value_or(SiteReport());
  const auto if_read = [&site](const std::string& json) { return site.report.has_value() ? json : "null"; };
  return JsonObject()
      .Text("name", site.name)
      .Text("health", SiteHealthName(site.health))
      .Flag("needs_attention", NeedsPerson(site.health))
      .Json("reported_health", if_read(JsonString(SiteHealthName(report.health))))
      .Json("cluster_id", if_read(JsonString(Hexadecimal(report.cluster_id))))
      .Json("nodes", if_read(std::to_string(report.nodes)))
      .Json("responding", if_read(std::to_string(report.responding)))
      .Texts("versions", VersionsOf(site))
      .Json("backup_age_seconds", number(site.backup_age_seconds))
      .Json("silent_seconds", number(site.silent_seconds))
      .Texts("warnings", site.warnings)
      .Take();
}

std::string MetricLabel(const char* name, const std::string& printable) {
  return absl::StrCat(name, "=\"", absl::StrReplaceAll(printable, {{"\\", "\\\\"}, {"\"", "\\\""}}), "\"");
}

}  // namespace

size_t CountNeedingPerson(const Fleet& fleet) {
  return static_cast<size_t>(std::ranges::count_if(fleet.sites, NeedsPerson, &FleetSite::health));
}

std::string FleetText(const Fleet& fleet) {
  std::vector<TableRow> rows = {{"SITE", "HEALTH", "NODES", "VERSIONS", "BACKUP", "SILENT"}};
  for (const FleetSite& site : fleet.sites) rows.push_back(CellsOf(site));
  const std::vector<std::string> lines = AlignedLines(rows, kColumnWidthMax);
  std::string text = lines[0];
  for (size_t i = 0; i < fleet.sites.size(); ++i) {
    text += lines[i + 1];
    for (const std::string& note : NotesOf(fleet.sites[i])) text += "  - " + note + "\n";
  }
  return text + FleetHeadline(fleet) + ".\n";
}

std::string FleetJson(const Fleet& fleet) {
  std::string sites;
  for (const FleetSite& site : fleet.sites) sites += (sites.empty() ? "" : ",") + SiteJson(site);
  return JsonObject()
             .Number("listed_at", fleet.listed_at)
             .Number("needing_attention", CountNeedingPerson(fleet))
             .Json("sites", "[" + sites + "]")
             .Take() +
         "\n";
}

std::string FleetPage(const Fleet& fleet) {
  const TableRow headings = {"Site", "Health", "Nodes", "Versions", "Backup", "Silent"};
  const bool is_bad = SeverityOf(fleet.sites.front().health) == Severity::kBad;
  std::string page = absl::StrCat(
      "<!doctype html>\n<html lang=en><head><meta charset=utf-8><title>", FleetHeadline(fleet),
      " – Regent</title><meta http-equiv=Content-Security-Policy content=\"default-src 'none'; style-src "
      "'unsafe-inline'; img-src data:\"><meta name=viewport content=\"width=device-width,initial-scale=1\">"
      "<link rel=icon href=\"data:,\"><style>",
      std::string(StatusPageStyle()),
      "thead th:nth-child(1) { width: 18%; } thead th:nth-child(2) { width: 40%; } thead th:nth-child(5) { width: "
      "auto; }"
      "small { overflow: hidden; }</style></head><body><main><header class=",
      is_bad                          ? "bad"
      : CountNeedingPerson(fleet) > 0 ? "warning"
                                      : "good",
      "><h1>", FleetHeadline(fleet), "</h1><p>As of ", TimeText(fleet.listed_at),
      ". This page does not update itself.</p></header><section><table role=table><thead role=rowgroup><tr role=row>");
  for (const std::string& heading : headings) page += "<th role=columnheader scope=col>" + heading + "</th>";
  page += "</tr></thead><tbody role=rowgroup>";
  for (const FleetSite& site : fleet.sites) {
    const TableRow cells = CellsOf(site);
    absl::StrAppend(&page, "<tr role=row><th role=rowheader scope=row>", html::Escape(cells[0]), "</th><td role=cell>",
                    html::Mark(SeverityOf(site.health), html::Capitalized(cells[1])));
    for (const std::string& note : NotesOf(site)) page += "<small>" + html::Escape(note) + "</small>";
    for (size_t i = 2; i < cells.size(); ++i)
      absl::StrAppend(&page, "</td><td role=cell data-column=", headings[i], ">", html::Escape(cells[i]));
    page += "</td></tr>\n";
  }
  return page + "</tbody></table></section></main></body></html>\n";
}

std::string FleetMetrics(const Fleet& fleet) {
  std::string text, name;
  const auto begin = [&](const char* metric, const char* help) {
    name = absl::StrCat("regent_fleet_", metric);
    absl::StrAppend(&text, "# HELP ", name, " ", help, "\n# TYPE ", name, " gauge\n");
  };
  const auto add = [&](const FleetSite& site, std::optional<int64_t> value, const std::string& label = "") {
    if (!value.has_value()) return;
    absl::StrAppend(&text, name, "{", MetricLabel("site", site.name), label.empty() ? "" : ",", label, "} ", *value,
                    "\n");
  };
  begin("listed_timestamp_seconds", "When regent fleet listed the sites, by the bucket's clock.");
  absl::StrAppend(&text, name, " ", fleet.listed_at, "\n");
  begin("needs_attention", "1 if the site needs a person.");
  for (const FleetSite& site : fleet.sites) add(site, NeedsPerson(site.health) ? 1 : 0);
  begin("health", "Always 1. The label is the site's health.");
  for (const FleetSite& site : fleet.sites)
    add(site, 1, MetricLabel("health", std::string(SiteHealthName(site.health))));
  begin("silent_seconds", "The age of the site's last report.");
  for (const FleetSite& site : fleet.sites) add(site, site.silent_seconds);
  begin("backup_age_seconds", "The age of the newest backup that the site has reported.");
  for (const FleetSite& site : fleet.sites) add(site, site.backup_age_seconds);
  begin("warnings", "The number of the site's warnings.");
  for (const FleetSite& site : fleet.sites) add(site, std::ssize(site.warnings));
  begin("version_info", "Always 1. The label is a version that a node of the site runs.");
  for (const FleetSite& site : fleet.sites) {
    for (const std::string& version : VersionsOf(site)) add(site, 1, MetricLabel("version", version));
  }
  return text;
}

}  // namespace regent::server
