#include "server/admin/status_page.h"

#include <algorithm>
#include <format>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "server/admin/describe.h"
#include "server/admin/status_html.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {
namespace {

using html::Capitalized;
using html::Escape;
using html::Mark;

constexpr size_t kChangesShown = 10;

Severity SeverityOfMember(const MemberStatus& member) {
  switch (member.state) {
    case MemberState::kReady:
      return member.slow || member.ailment != Ailment::kNone ? Severity::kWarning : Severity::kGood;
    case MemberState::kSettling:
    case MemberState::kCatchingUp:
    case MemberState::kStopping:
      return member.role == MemberRole::kVoter && member.state != MemberState::kSettling ? Severity::kWarning
                                                                                         : Severity::kNeutral;
    case MemberState::kDiskFull:
      return Severity::kWarning;
    case MemberState::kUnreachable:
    case MemberState::kNotStarted:
      return member.role == MemberRole::kVoter ? Severity::kBad : Severity::kWarning;
  }
  return Severity::kNeutral;
}

std::string Card(Severity severity, const std::string& title, const std::string& text) {
  return std::format("<header class={}><h1>{}</h1><p>{}{}</p></header>", SeverityName(severity), Escape(title),
                     Escape(text), text.ends_with('.') ? "" : ".");
}

std::string Banner(const StatusDocument& document) {
  const ClusterStatus& status = document.cluster;
  const Severity severity = SeverityOf(document.health);
  const std::string advice = Capitalized(AdviceText(status));
  if (status.was_removed) return Card(severity, "This node was removed from the cluster", advice);
  if (!status.quorum)
    return Card(severity, status.lacks_data ? "This new node reaches no quorum" : "No quorum: all writes fail", advice);
  if (IsHighlyAvailable(status)) {
    return Card(severity, "Highly available",
                "The cluster can lose " + ToleranceText(status) +
                    (document.troubled_nodes.empty() ? "" : ". Check " + ListText(document.troubled_nodes, "")));
  }
  const std::string risk = status.alarms.empty() && FindStoppingDisk(status) == nullptr
                               ? "The cluster works, but one more failure can stop it. "
                               : "The cluster refuses writes. ";
  return Card(severity, "Not highly available", risk + advice);
}

std::string Alarms(const StatusDocument& document) {
  std::string html;
  for (const std::string& alarm : AlarmTexts(document.cluster)) html += Card(Severity::kBad, "Alarm", alarm);
  for (const StatusWarning& warning : document.warnings) html += Card(warning.severity, warning.title, warning.Line());
  return html;
}

// A cell with the name of its column, which narrow screens show beside the value.
std::string Cell(std::string_view column, const std::string& html) {
  return "<td role=cell data-column=\"" + std::string(column) + "\">" + (html.empty() ? "–" : html) + "</td>";
}

std::string Row(const ClusterStatus& status, const MemberStatus& member) {
  std::string place = AddressOf(member);
  if (!member.zone.empty()) place += (place.empty() ? "zone " : ", zone ") + member.zone;
  std::string state = Mark(SeverityOfMember(member), Capitalized(StateText(member)));
  if (!member.version.empty()) place += (place.empty() ? "version " : ", version ") + member.version;
  std::string data;
  if (member.free_bytes > 0)  // a new store has no files until its first flush
    data = (member.data_bytes == 0 ? "unknown" : BytesText(member.data_bytes)) + "<small>" +
           BytesText(member.free_bytes) + " free</small>";
  std::vector<std::string> notes = RepairNotes(member);
  if (member.copy.has_value()) notes.push_back(CopyNote(status, member));
  for (std::string& note : CapacityNotes(member)) notes.push_back(std::move(note));
  if (member.slow) notes.emplace_back("slow disk");
  if (member.drained) notes.emplace_back("drained");
  if (!notes.empty()) state += "<small>" + Escape(ListText(notes, "")) + "</small>";
  const bool leads = member.id == status.leader;
  const bool responds = Responds(member);
  return "<tr role=row><th role=rowheader scope=row>" + Escape(NameOf(status, member.id)) +
         (leads ? " <span class=leader>leader</span>" : "") + "<small>" + Escape(place) + "</small></th>" +
         Cell("State", state) + Cell("Behind", responds ? CountText(member.behind) : "") +
         Cell("Write time", responds ? StepText(member.step) : "") + Cell("Data", data) +
         Cell("Can stop", member.stoppable ? "yes" : "no") + "</tr>";
}

std::string Members(const ClusterStatus& status, MemberRole role, std::string_view title, std::string_view meaning) {
  std::string rows;
  for (const MemberStatus* member : ByImportance(status)) {
    if (member->role == role) rows += Row(status, *member);
  }
  std::string section = "<section><h2>" + std::string(title) + "</h2><p>" + std::string(meaning) + "</p>";
  if (rows.empty()) return section + "<p class=none>None.</p></section>";
  return section +
         "<table role=table><thead role=rowgroup><tr role=row><th role=columnheader scope=col>Member</th>"
         "<th role=columnheader scope=col>State</th><th role=columnheader scope=col>Behind</th>"
         "<th role=columnheader scope=col>Write time</th><th role=columnheader scope=col>Data</th>"
         "<th role=columnheader scope=col>Can stop</th></tr>"
         "</thead><tbody role=rowgroup>" +
         rows + "</tbody></table></section>";
}

// Those that need attention come first, with the reason. The others are only named.
std::string Spares(const ClusterStatus& status) {
  if (status.spares.empty()) return "";
  std::string troubled;
  std::vector<std::string> names;
  for (const MemberStatus& spare : status.spares) {
    const std::string name = NameOf(status, spare.id);
    if (!NeedsAttention(spare)) {
      names.push_back(name);
      continue;
    }
    const std::string why = !Responds(spare) ? StateText(spare) : spare.problem.empty() ? spare.why_not : spare.problem;
    troubled += "<li>" + Mark(Severity::kWarning, name + ": " + why) + "</li>";
  }
  return "<section><h2>Spares</h2><p>They forward all calls, and get the data when a copy is lost.</p><ul><li>" +
         Mark(names.empty() ? Severity::kNeutral : Severity::kGood, SparesText(status)) + "<small>" +
         Escape(ListText(names, "")) + "</small></li>" + troubled + "</ul></section>";
}

// Which failures the cluster survives. Without a quorum, the banner says what has failed already.
std::string Failures(const ClusterStatus& status) {
  if (!status.quorum) return "";
  std::string items;
  const auto add = [&items](bool survives, const std::string& what) {
    items +=
        "<li>" +
        Mark(survives ? Severity::kGood : Severity::kBad, what + (survives ? ": keeps working" : ": writes stop")) +
        "</li>";
  };
  const size_t tolerated = status.failure_tolerance;
  const std::string voters = std::to_string(Voters(status).size());
  add(tolerated > 0, tolerated > 0   ? "Any " + std::to_string(tolerated) + " of " + voters + " voters"
                     : voters == "1" ? "The only voter"
                                     : "One more voter");
  for (const ZoneStatus& zone : status.zones) {
    if (!zone.name.empty()) add(zone.survives, "Zone " + zone.name);
  }
  return "<section><h2>If this fails</h2><ul>" + items + "</ul></section>";
}

std::string Changes(const ClusterStatus& status) {
  std::string items;
  for (size_t i = 0; i < std::min(status.changes.size(), kChangesShown); ++i) {
    const std::string time = UtcText(static_cast<double>(status.changes[i].unix_seconds));
    items += "<li><time datetime=\"" + time + "\">" + time.substr(0, 10) + " " + time.substr(11, 5) + " UTC</time> " +
             Escape(status.changes[i].why) + "</li>";
  }
  const std::string healing = status.lacks_data ? "unknown until this node has the data"
                              : status.healing  ? "on: the cluster replaces lost voters by itself"
                                                : "off: the cluster does not replace lost voters";
  std::vector<std::string> retired;
  for (const FormerMember& member : status.retired) retired.push_back(member.name);
  return "<section><h2>Changes of the voters</h2><dl><dt>Next</dt><dd>" + Escape(NextChangeText(status)) +
         "</dd><dt>Healing</dt><dd>" + healing + "</dd>" +
         (retired.empty() ? "" : "<dt>Retired</dt><dd>" + Escape(ListText(retired, "")) + "</dd>") + "</dl>" +
         (items.empty() ? "<p class=none>No changes yet.</p>" : "<ol>" + items + "</ol>") + "</section>";
}

// The backups of the member that answers. Empty if it makes none.
std::string Backup(const ClusterStatus& status) {
  if (!status.backup.has_value()) return "";
  const std::vector<BackupSummary>& backups = status.backup->backups;
  const std::string& failure = status.backup->failure;
  const std::string& unknown = status.backup->unknown;
  const std::string none = unknown.empty() ? "none" : "unknown, because " + unknown;
  const std::string newest = backups.empty() ? none : TimeText(backups.back().unix_seconds);
  return "<section><h2>Backups of " + Escape(NameOf(status, status.member_id)) + "</h2><ul><li>" +
         Mark(failure.empty() && unknown.empty() ? Severity::kGood : Severity::kBad, "Newest: " + newest) + "</li>" +
         (failure.empty() ? "" : "<li>" + Escape("The last attempt failed: " + failure) + "</li>") + "</ul></section>";
}

std::string SectionHtml(const StatusSection& section) {
  if (section.title.empty()) return section.html;
  std::string html = "<section><h2>" + Escape(section.title) + "</h2><ul><li>" +
                     Mark(section.severity, Capitalized(section.state)) + "</li></ul><dl>";
  for (const auto& [label, value] : section.facts)
    html += "<dt>" + Escape(label) + "</dt><dd>" + Escape(value) + "</dd>";
  return html + "</dl></section>" + section.html;
}

std::string_view TitleOf(const ClusterStatus& status) {
  if (!status.quorum) return "No quorum";
  return IsHighlyAvailable(status) ? "Highly available" : "Not highly available";
}

}  // namespace

std::string StatusPage(const StatusDocument& document) {
  const ClusterStatus& status = document.cluster;
  std::string wide, narrow;
  for (const StatusSection& section : document.sections) {
    wide += section.wide_html;
    narrow += SectionHtml(section);
  }
  const std::string name = Escape(status.name);
  return "<!doctype html>\n<html lang=en><head><meta charset=utf-8><title>" + (name.empty() ? "" : name + ": ") +
         std::string(TitleOf(status)) +
         " – Regent</title><meta name=viewport content=\"width=device-width,initial-scale=1\">"
         "<meta name=color-scheme content=\"light dark\"><link rel=icon href=\"data:,\">"
         "<noscript><meta http-equiv=refresh content=5></noscript><style>" +
         std::string(StatusPageStyle()) + "</style></head><body><p id=silent role=status hidden></p><main>" +
         (name.empty() ? "" : "<h2>" + name + "</h2>") + Banner(document) + Alarms(document) +
         "<div class=columns><div>" +
         Members(status, MemberRole::kVoter, "Voters", "A majority of them must confirm each write.") +
         Members(status, MemberRole::kStandby, "Standbys", "They hold all data and can replace a lost voter.") +
         Spares(status) + "</div><div>" + Failures(status) + Backup(status) + narrow + Changes(status) + "</div><div>" +
         wide + "</div></div><footer>Cluster " + Hexadecimal(status.cluster_id) + ", as seen by " +
         Escape(NameOf(status, status.member_id)) +
         ". <a href=\"/status?format=json\">JSON</a> <a href=\"/metrics\">Metrics</a></footer></main><script>" +
         std::string(StatusPageScript()) + "</script></body></html>\n";
}

}  // namespace regent::server
