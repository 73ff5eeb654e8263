#include "server/admin/status_text.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "server/admin/describe.h"
#include "server/admin/describe_witness.h"
#include "server/admin/text_table.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr int64_t kChangeShownSeconds = 24 * 60 * 60;
constexpr size_t kSparesShown = 10;

// Leaves out the columns that are empty in all rows. The notes stand a little apart.
std::string MemberTable(const std::vector<TableRow>& rows) {
  const TableRow headings = {"NAME", "ADDRESS", "VERSION", "ZONE", "ROLE", "NOTES"};
  std::vector<TableRow> table(rows.size() + 1, TableRow(1));  // the empty column indents the table
  for (size_t column = 0; column < headings.size(); ++column) {
    if (std::ranges::all_of(rows, [column](const TableRow& row) { return row[column].empty(); })) continue;
    const std::string gap = column + 1 == headings.size() ? " " : "";
    table[0].push_back(gap + headings[column]);
    for (size_t i = 0; i < rows.size(); ++i) table[i + 1].push_back(gap + rows[i][column]);
  }
  return AlignedTable(table);
}

// "replaced n2 at 12:01:54 UTC", for a member that got its vote in the last change.
std::string LastChange(const ClusterStatus& status, const MemberStatus& member, int64_t now) {
  if (status.changes.size() < 2 || status.changes[0].unix_seconds + kChangeShownSeconds < now) return "";
  const std::vector<uint64_t>& before = status.changes[1].ids;
  const std::vector<uint64_t>& after = status.changes[0].ids;
  const auto votes = [&member](const std::vector<uint64_t>& ids) {
    return std::find(ids.begin(), ids.end(), member.id) != ids.end();
  };
  if (votes(before) || !votes(after)) return "";
  std::vector<std::string> replaced;
  for (const uint64_t id : before) {
    const bool still_votes = std::find(after.begin(), after.end(), id) != after.end();
    if (still_votes || FindId(status, id) == nullptr) continue;  // a removed member has only an ID
    replaced.push_back(NameOf(status, id));
  }
  const std::string time = UtcText(static_cast<double>(status.changes[0].unix_seconds)).substr(11, 8) + " UTC";
  return (replaced.empty() ? "votes since " : "replaced " + ListText(replaced, "and") + " at ") + time;
}

std::string Notes(const ClusterStatus& status, const MemberStatus& member, int64_t now) {
  std::vector<std::string> notes;
  if (member.role != MemberRole::kVoter || !IsAble(member)) notes.push_back(StateText(member));
  if (member.state == MemberState::kCatchingUp) notes.push_back(CountText(member.behind) + " entries behind");
  if (member.copy.has_value()) notes.push_back(CopyNote(status, member));
  if (member.slow) notes.push_back("slow disk: " + StepText(member.step) + " per write");
  if (member.drained) notes.emplace_back("drained");
  for (std::string& note : CapacityNotes(member)) notes.push_back(std::move(note));
  for (std::string& note : RepairNotes(member)) notes.push_back(std::move(note));
  if (std::string change = LastChange(status, member, now); !change.empty()) notes.push_back(std::move(change));
  return ListText(notes, "");
}

std::string Headline(const ClusterStatus& status) {
  const std::string advice = AdviceText(status);
  if (!status.quorum && status.lacks_data)
    return "Highly available: unknown. This new node reaches no quorum.\nWhat to do: " + advice;
  if (const MemberStatus* const full = FindStoppingDisk(status); full != nullptr && !status.quorum)
    return "Highly available: no. All writes fail, and " + FullDiskText(status, *full) + ".\nWhat to do: " + advice;
  if (!status.quorum) {
    const std::string why = status.witness.has_value() ? WhyNotAlone(status) : "";
    return "Highly available: no. " +
           (why.empty() ? "There is no quorum, so all writes fail."
                        : "This node has no quorum, so its writes fail. " + why) +
           "\nWhat to do: " + advice;
  }
  if (!IsHighlyAvailable(status)) return "Highly available: no (" + advice + ")";
  return "Highly available: yes (can lose " + Printable(ToleranceText(status)) + ")";
}

std::string LastBackup(const BackupStatus& backup, int64_t now) {
  if (backup.backups.empty()) return backup.unknown.empty() ? "none" : "unknown, because " + backup.unknown;
  return DurationText(std::chrono::seconds(std::max<int64_t>(now - backup.backups.back().unix_seconds, 0))) + " ago";
}

std::string YesOrNo(bool value) { return value ? "yes" : "no"; }

}  // namespace

std::string StatusText(const StatusDocument& document, int64_t now) {
  const ClusterStatus& status = document.cluster;
  if (status.was_removed) {  // all else that it knows is outdated
    return "Highly available: unknown. This node was removed from the cluster.\nWhat to do: " + AdviceText(status) +
           "\n";
  }
  std::vector<TableRow> rows;
  std::vector<const MemberStatus*> shown = ByImportance(status);
  size_t hidden = 0;  // spares that need attention
  for (const MemberStatus& spare : status.spares) {
    if (status.spares.size() > kSparesShown && !NeedsAttention(spare)) continue;
    if (shown.size() - status.members.size() < kSparesShown) {
      shown.push_back(&spare);
    } else {
      ++hidden;
    }
  }
  for (const MemberStatus* member : shown) {
    rows.push_back({NameOf(status, member->id), Printable(AddressOf(*member)),
                    member->version.empty() ? "unknown" : Printable(member->version), Printable(member->zone),
                    std::string(RoleText(status, *member)), Printable(Notes(status, *member, now))});
  }
  std::string text = Headline(status) + "\n";
  for (const std::string& alarm : AlarmTexts(status)) text += "Alarm " + Printable(alarm) + "\n";
  text += MemberTable(rows);
  if (hidden > 0) text += "  and " + std::to_string(hidden) + " more spares that need attention\n";
  if (status.spares.size() > kSparesShown)
    text += "Spares: " + Printable(SparesText(status)) + ". regent status --json lists all\n";
  std::vector<std::string> retired;
  for (const FormerMember& member : status.retired)
    retired.push_back(Printable(member.name) + " (" + Hexadecimal(member.id) + ")");
  if (!retired.empty()) text += "Retired, and may return: " + ListText(retired, "") + "\n";
  for (const StatusWarning& warning : document.warnings) text += "Warning: " + warning.Line() + "\n";
  if (!status.healing && !status.lacks_data)
    text += "Healing: off (regent set healing=on lets the cluster replace lost voters)\n";
  if (!status.name.empty()) text += "Cluster name: " + status.name + "\n";
  text += "Next change: " + NextChangeText(status) + "\n";
  for (const StatusSection& section : document.sections) text += section.Text();
  return status.backup.has_value() ? text + "Last backup: " + Printable(LastBackup(*status.backup, now)) + "\n" : text;
}

std::string MemberText(const ClusterStatus& status, const MemberStatus& member) {
  const bool is_spare = member.role == MemberRole::kSpare;
  const bool has_capacity = member.capacity != Capacity();
  std::string free = member.free_bytes == 0 ? "" : BytesText(member.free_bytes);
  if (is_spare && !free.empty()) free += "; a copy needs " + BytesText(status.disk_bytes_needed);
  std::vector<std::pair<std::string, std::string>> lines = {
      {"ID", Hexadecimal(member.id)},
      {"Role", std::string(RoleText(status, member))},
      {"State", StateText(member) + (member.lost ? ", lost" : "") + (member.slow ? ", slow" : "")},
      {"Zone", member.zone},
      {"Peer URLs", ListText(member.peer_urls, "")},
      {"Version", member.version},
      {"Data", member.data_bytes == 0 || is_spare ? "" : BytesText(member.data_bytes)},
      {"Free disk space", free},
      {"Available memory", member.capacity.memory_bytes == 0 ? "" : BytesText(member.capacity.memory_bytes)},
      {"Pressure", has_capacity ? PressureText(member.capacity) : ""},
      {"Capacity", ListText(CapacityNotes(member), "")},
      {"Repairs", ListText(RepairNotes(member), "")},
      {"Copy", CopyNote(status, member)},
      {"Entries behind", is_spare ? "" : CountText(member.behind)},
      {"Time per write", StepText(member.step)},
      {"Drained", YesOrNo(member.drained)},
      {"Can be stopped", YesOrNo(member.stoppable)},
      {"Why it does not vote", member.role == MemberRole::kStandby ? member.why_not : ""},
      {"Why it has no copy", is_spare ? member.why_not : ""}};
  std::string text = NameOf(status, member.id) + "\n";
  constexpr size_t kValueColumn = 24;
  for (auto& [name, value] : lines) {
    if (value.empty()) continue;
    name.resize(kValueColumn - 2, ' ');
    text += "  " + name + Printable(value) + "\n";
  }
  return text;
}

}  // namespace regent::server
