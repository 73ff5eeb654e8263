#include "server/admin/status_json.h"

#include <vector>

#include "api/contract/hexadecimal.h"
#include "api/contract/request_text.h"
#include "server/admin/describe.h"
#include "server/admin/warnings.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/metrics_registry.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {
namespace {

// IDs are texts, because JSON numbers of many programs lose digits.
std::string Id(uint64_t id) { return id == 0 ? "" : Hexadecimal(id); }

std::vector<std::string> Ids(const std::vector<uint64_t>& ids) {
  std::vector<std::string> texts;
  for (const uint64_t id : ids) texts.push_back(Id(id));
  return texts;
}

template <typename Items, typename ToJson>
std::string Array(const Items& items, ToJson to_json) {
  std::string elements;
  for (const auto& item : items) elements += (elements.empty() ? "" : ",") + to_json(item);
  return "[" + elements + "]";
}

std::string LastBackupJson(const BackupStatus& backup) {
  JsonObject object;
  object.Text("at", backup.backups.empty() ? "" : TimeText(backup.backups.back().unix_seconds))
      .Text("failure", backup.failure);
  if (!backup.unknown.empty()) object.Text("unknown", backup.unknown);
  return object.Take();
}

std::string ChangeJson(const api::VotersRequest& change) {
  return JsonObject()
      .Text("at", TimeText(change.unix_seconds))
      .Texts("voters", Ids(change.ids))
      .Text("why", change.why)
      .Take();
}

std::string DetailsJson(const StatusWarning& warning) {
  return JsonObject()
      .Text("code", warning.code)
      .Text("severity", SeverityName(warning.severity))
      .Text("text", warning.text)
      .Text("advice", warning.advice)
      .Take();
}

std::string AlarmJson(const api::AlarmMember& alarm) {
  return JsonObject().Text("alarm", api::AlarmName(alarm.alarm)).Text("member", Id(alarm.member_id)).Take();
}

std::string IncidentJson(const api::IncidentRequest& incident) {
  return JsonObject()
      .Text("kind", api::IncidentName(incident.kind))
      .Text("member", Id(incident.member_id))
      .Text("name", incident.name)
      .Text("at", TimeText(incident.unix_seconds))
      .Take();
}

std::string_view OtherHistoryName(OtherHistory::Kind kind) {
  switch (kind) {
    case OtherHistory::Kind::kLater:
      return "later";
    case OtherHistory::Kind::kRecovered:
      return "recovered";
    case OtherHistory::Kind::kOlder:
      return "older";
    case OtherHistory::Kind::kOtherRestore:
      return "other_restore";
  }
  return "";
}

std::string OtherHistoryJson(const OtherHistory& other) {
  return JsonObject().Text("kind", OtherHistoryName(other.kind)).Text("node", other.node).Take();
}

std::string FormerJson(const FormerMember& member) {
  return JsonObject().Text("id", Id(member.id)).Text("name", member.name).Take();
}

std::string CertificateJson(const CertificateStatus& certificate) {
  return JsonObject()
      .Text("file", certificate.file)
      .Text("expires", TimeText(certificate.expires))
      .Text("problem", certificate.problem)
      .Take();
}

std::string PressureJson(const Capacity& capacity) {
  return JsonObject()
      .Number("cpu", uint64_t{capacity.cpu_pressure})
      .Number("io", uint64_t{capacity.io_pressure})
      .Number("memory", uint64_t{capacity.memory_pressure})
      .Take();
}

std::string CopyJson(const CopyProgress& copy) {
  return JsonObject()
      .Text("from", Id(copy.from))
      .Number("bytes", copy.bytes)
      .Number("total_bytes", copy.total_bytes)
      .Number("bytes_per_second", copy.bytes_per_second)
      .Flag("repair", copy.is_repair)
      .Take();
}

std::string EventGuardJson(const EventGuardStatus& guard) {
  return JsonObject().Flag("on", guard.on).Flag("refusing", guard.refuses).Number("refused", guard.refused).Take();
}

std::string ZonesJson(const std::vector<ZoneStatus>& zones) {
  std::string fields;
  for (const ZoneStatus& zone : zones) {
    if (zone.name.empty()) continue;
    fields += (fields.empty() ? "" : ",") + JsonString(zone.name) + (zone.survives ? ":true" : ":false");
  }
  return "{" + fields + "}";
}

}  // namespace

std::string_view StateName(MemberState state) {
  switch (state) {
    case MemberState::kReady:
      return "ready";
    case MemberState::kSettling:
      return "settling";
    case MemberState::kCatchingUp:
      return "catching_up";
    case MemberState::kDiskFull:
      return "disk_full";
    case MemberState::kStopping:
      return "stopping";
    case MemberState::kUnreachable:
      return "unreachable";
    case MemberState::kNotStarted:
      return "not_started";
  }
  return "";
}

std::string_view RoleName(MemberRole role) {
  if (role == MemberRole::kSpare) return "spare";
  return role == MemberRole::kVoter ? "voter" : "standby";
}

std::string MemberJson(const MemberStatus& member) {
  return JsonObject()
      .Text("id", Id(member.id))
      .Text("name", member.name)
      .Text("zone", member.zone)
      .Text("role", RoleName(member.role))
      .Text("state", StateName(member.state))
      .Flag("lost", member.lost)
      .Flag("slow", member.slow)
      .Text("ailment", AilmentName(member.ailment))
      .Flag("drained", member.drained)
      .Flag("stoppable", member.stoppable)
      .Number("silent_ms", member.silence.count())
      .Number("behind", member.behind)
      .Json("step_ms", FormatMetricValue(static_cast<double>(member.step.count()) / 1000))
      .Texts("peer_urls", member.peer_urls)
      .Text("why_not", member.why_not)
      .Text("version", member.version)
      .Number("data_bytes", member.data_bytes)
      .Number("free_bytes", member.free_bytes)
      .Number("repairs", member.repairs)
      .Flag("outdated", member.outdated)
      .Text("problem", member.problem)
      .Number("memory_bytes", member.capacity.memory_bytes)
      .Json("pressure", PressureJson(member.capacity))
      .Flag("busy", member.busy)
      .Flag("strained", member.strained)
      .Flag("has_room", member.has_room)
      .Json("copy", member.copy.has_value() ? CopyJson(*member.copy) : "null")
      .Take();
}

std::string StatusJson(const StatusDocument& document) {
  const ClusterStatus& status = document.cluster;
  const std::string next = JsonObject()
                               .Texts("voters", Ids(status.next_voters))
                               .Text("why", status.next_why)
                               .Text("blocked_by", status.next_blocked_by)
                               .Take();
  JsonObject object;
  object.Text("cluster_id", Id(status.cluster_id))
      .Flag("highly_available", IsHighlyAvailable(status))
      .Flag("quorum", status.quorum)
      .Number("failure_tolerance", status.failure_tolerance)
      .Json("zones", ZonesJson(status.zones))
      .Flag("healing", status.healing)
      .Text("leader", Id(status.leader))
      .Json("members", Array(status.members, MemberJson))
      .Json("next", next)
      .Json("changes", Array(status.changes, ChangeJson))
      .Json("alarms", Array(status.alarms, AlarmJson))
      .Number("quota_bytes", status.quota_bytes)
      .Json("incidents", Array(status.incidents, IncidentJson))
      .Json("retired", Array(status.retired, FormerJson))
      .Texts("format_held_by", Ids(status.format_held_by))
      .Json("spares", Array(status.spares, MemberJson))
      .Json("next_copy",
            JsonObject().Text("why", status.next_copy_why).Text("blocked_by", status.next_copy_blocked_by).Take());
  for (const StatusSection& section : document.sections) {
    if (!section.json_name.empty()) object.Json(section.json_name, section.json);
  }
  std::vector<std::string> warnings;
  for (const StatusWarning& warning : document.warnings) warnings.push_back(warning.Line());
  object.Texts("warnings", warnings).Json("warning_details", Array(document.warnings, DetailsJson));
  object.Text("health", SiteHealthName(document.health));
  object.Json("event_guard", EventGuardJson(status.event_guard));
  if (!status.name.empty()) object.Text("cluster_name", status.name);
  if (status.standbys_max.has_value()) object.Number("standbys", *status.standbys_max);
  if (!status.other_histories.empty()) object.Json("other_histories", Array(status.other_histories, OtherHistoryJson));
  if (!status.certificates.empty()) object.Json("certificates", Array(status.certificates, CertificateJson));
  if (const std::string why = WhyBackupsEnded(status); !why.empty()) object.Text("backups_ended", why);
  if (status.backup.has_value()) object.Json("backup", LastBackupJson(*status.backup));
  return object.Take() + "\n";
}

}  // namespace regent::server
