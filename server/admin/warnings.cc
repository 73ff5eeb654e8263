#include "server/admin/warnings.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "server/admin/describe.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

StatusWarning OtherHistoryWarning(const OtherHistory& other) {
  StatusWarning warning{.code = "other_history", .text = Printable(other.node), .severity = Severity::kBad};
  switch (other.kind) {
    case OtherHistory::Kind::kLater:
      warning.text += " knows a later history of this cluster, with other voters";
      break;
    case OtherHistory::Kind::kRecovered:
      warning.text += " knows that regent recover has continued this cluster without this node";
      warning.advice = "Only one side may run: on each node of the other one, run regent join --move-data-aside";
      break;
    case OtherHistory::Kind::kOlder:
      warning.text += " has an older history of this cluster, perhaps with writes of its own";
      warning.advice = "To give those up, run regent join --move-data-aside there";
      break;
    case OtherHistory::Kind::kOtherRestore:
      warning.text += " runs with the data of another restore, so there are two clusters";
      warning.advice =
          "Stop all nodes of the unwanted one, spares included, and run regent join --move-data-aside on them";
      break;
  }
  return warning;
}

void AddDataWarnings(const ClusterStatus& status, std::vector<StatusWarning>& warnings) {
  for (const api::IncidentRequest& incident : status.incidents) {
    const bool is_loss = incident.kind == api::IncidentRequest::Kind::kLoss;
    warnings.push_back({.code = "incident",
                        .text = "At " + TimeText(incident.unix_seconds) + ", " + Printable(incident.name) +
                                (is_loss ? " returned with acknowledged writes that the cluster had lost"
                                         : " had other data than the majority") +
                                ". It keeps that data in member-" + storage::ToHex(incident.member_id) +
                                " in its data directory",
                        .advice = "When you have seen to it, run regent confirm"});
  }
  for (const MemberStatus& member : status.members) {
    const std::string name = NameOf(status, member.id);
    if (member.repairs >= kRepairsOfFailingDisk)
      warnings.push_back(
          {.code = "failing_disk", .text = name + " needs repairs again and again", .advice = "replace its disk"});
    if (!status.healing && HasDamage(member)) {
      warnings.push_back({.code = "unrepaired_damage",
                          .text = name + " has damaged data, which is not repaired while healing is off",
                          .advice = "run regent set healing=on"});
    }
  }
  const auto is_sound = [](const MemberStatus& member) { return IsAble(member) && member.problem.empty(); };
  if (std::ranges::any_of(status.members, HasDamage) && std::ranges::none_of(status.members, is_sound)) {
    warnings.push_back(
        {.code = "no_sound_member",
         .text = "No member is both undamaged and in sync, so no repair can begin",
         .advice = "Start or reconnect any missing member. If that does not help, restore the archive or a backup",
         .severity = Severity::kBad});
  }
}

}  // namespace

std::vector<StatusWarning> CertificateWarnings(const std::vector<CertificateStatus>& certificates) {
  constexpr int64_t kWarningSeconds = int64_t{30} * 24 * 3600;
  std::vector<StatusWarning> warnings;
  for (const CertificateStatus& certificate : certificates) {
    if (!certificate.problem.empty()) {
      warnings.push_back(
          {.code = "unusable_certificate",
           .text = "This node would fail at its next start, because " + Printable(certificate.problem),
           .advice = "Repair the files; until then, it keeps the previous " + Printable(certificate.file)});
    }
    if (certificate.seconds_left > kWarningSeconds) continue;
    warnings.push_back({.code = "expiring_certificate",
                        .text = "The certificate " + Printable(certificate.file) +
                                (certificate.seconds_left > 0 ? " expires at " : " has expired at ") +
                                TimeText(certificate.expires),
                        .advice = "Renew it. Restart the server if it reads a copy, as with systemd's LoadCredential",
                        .severity = certificate.seconds_left > 0 ? Severity::kWarning : Severity::kBad});
  }
  return warnings;
}

std::string WhyBackupsEnded(const ClusterStatus& status) {
  if (!status.expects_backups || !status.quorum) return "";
  std::vector<std::string> reasons;
  for (const auto* nodes : {&status.members, &status.spares}) {
    for (const MemberStatus& node : *nodes) {
      if (!node.has_backup_dir) continue;
      const bool is_spare = node.role == MemberRole::kSpare;
      if (!is_spare && (Responds(node) || !node.lost)) return "";
      reasons.push_back(Printable(node.name) + " has --backup-dir, but " + (is_spare ? "is a spare" : "does not run"));
    }
  }
  return reasons.empty() ? "no voter or standby has --backup-dir any more" : absl::StrJoin(reasons, "; ");
}

std::vector<StatusWarning> ClusterWarnings(const ClusterStatus& status) {
  std::vector<StatusWarning> warnings = CertificateWarnings(status.certificates);
  for (const OtherHistory& other : status.other_histories) warnings.push_back(OtherHistoryWarning(other));
  for (const auto& [one, other] : status.broken_links) {
    warnings.push_back({.code = "broken_link",
                        .text = "The link between " + NameOf(status, one) + " and " + NameOf(status, other) +
                                " is down or keeps breaking, although both run",
                        .advice = "Check firewalls, and that large packets pass (MTU)"});
  }
  AddDataWarnings(status, warnings);
  if (status.backup.has_value() && !status.backup->failure.empty())
    warnings.push_back(
        {.code = "backup_failed", .text = "The last backup has failed: " + Printable(status.backup->failure)});
  if (const std::string why = WhyBackupsEnded(status); !why.empty()) {
    warnings.push_back({.code = "backups_ended",
                        .text = "Backups have ended: " + why,
                        .advice = "Give --backup-dir to all nodes, or run regent set expect-backups=off"});
  }
  if (status.event_guard.refuses) {
    warnings.push_back({.code = "events_refused",
                        .text = "Kubernetes events are refused, because the store has reached 80% of its quota (" +
                                CountText(status.event_guard.refused) + " so far on " +
                                NameOf(status, status.member_id) + ")",
                        .advice = "Run regent usage to see what fills it, then stop the writer, delete data or raise "
                                  "--quota-backend-bytes. To accept events anyway, run regent set event-guard=off"});
  }
  if (status.has_unconfirmed_file) {
    warnings.push_back(
        {.code = "unconfirmed_cluster_file",
         .text = "The cluster file admits no machine, because it may have been revoked after the restored state",
         .advice = "If the file is still safe, run regent token accept FILE, and otherwise regent token revoke"});
  }
  return warnings;
}

}  // namespace regent::server
