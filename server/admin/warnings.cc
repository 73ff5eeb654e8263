#include "server/admin/warnings.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "server/admin/describe.h"
#include "server/admin/describe_witness.h"
#include "server/admin/upgrade_text.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

std::string OtherHistoryWarning(const OtherHistory& other) {
  const std::string node = Printable(other.node);
  switch (other.kind) {
    case OtherHistory::Kind::kLater:
      return node + " knows a later history of this cluster, with other voters";
    case OtherHistory::Kind::kRecovered:
      return node + " knows that regent recover has continued this cluster without this node. Only one side " +
             "may run: on each node of the other one, run regent join --move-data-aside";
    case OtherHistory::Kind::kOlder:
      return node + " has an older history of this cluster, perhaps with writes of its own. To give those up, run " +
             "regent join --move-data-aside there";
    case OtherHistory::Kind::kOtherRestore:
      return node + " runs with the data of another restore, so there are two clusters. Stop all nodes of the " +
             "unwanted one, spares included, and run regent join --move-data-aside on them";
  }
  return "";
}

}  // namespace

std::vector<std::string> CertificateWarnings(const std::vector<CertificateStatus>& certificates) {
  constexpr int64_t kWarningSeconds = int64_t{30} * 24 * 3600;
  std::vector<std::string> texts;
  for (const CertificateStatus& certificate : certificates) {
    if (!certificate.problem.empty()) {
      texts.push_back("This node would fail at its next start, because " + Printable(certificate.problem) +
                      ". Repair the files; until then, it keeps the previous " + Printable(certificate.file));
    }
    if (certificate.seconds_left > kWarningSeconds) continue;
    texts.push_back("The certificate " + Printable(certificate.file) +
                    (certificate.seconds_left > 0 ? " expires at " : " has expired at ") +
                    TimeText(certificate.expires) +
                    ". Renew it. Restart the server if it reads a copy, as with systemd's LoadCredential");
  }
  return texts;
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

std::vector<std::string> WarningTexts(const ClusterStatus& status) {
  std::vector<std::string> texts = CertificateWarnings(status.certificates);
  for (const OtherHistory& other : status.other_histories) texts.push_back(OtherHistoryWarning(other));
  for (const auto& [one, other] : status.broken_links) {
    texts.push_back(
        "The link between " + NameOf(status, one) + " and " + NameOf(status, other) +
        " is down or keeps breaking, although both run. Check firewalls, and that large packets pass (MTU)");
  }
  for (const api::IncidentRequest& incident : status.incidents) {
    const std::string name = Printable(incident.name);
    const bool is_loss = incident.kind == api::IncidentRequest::Kind::kLoss;
    texts.push_back("At " + TimeText(incident.unix_seconds) + ", " + name +
                    (is_loss ? " returned with acknowledged writes that the cluster had lost"
                             : " had other data than the majority") +
                    ". It keeps that data in member-" + storage::ToHex(incident.member_id) +
                    " in its data directory. When you have seen to it, run regent confirm");
  }
  for (const MemberStatus& member : status.members) {
    if (member.repairs >= kRepairsOfFailingDisk)
      texts.push_back(NameOf(status, member.id) + " needs repairs again and again: replace its disk");
    if (!status.healing && HasDamage(member)) {
      texts.push_back(NameOf(status, member.id) +
                      " has damaged data, which is not repaired while healing is off: run regent set healing=on");
    }
  }
  const auto is_sound = [](const MemberStatus& member) { return IsAble(member) && member.problem.empty(); };
  if (std::ranges::any_of(status.members, HasDamage) && std::ranges::none_of(status.members, is_sound)) {
    texts.emplace_back(
        "No member is both undamaged and in sync, so no repair can begin. Start or reconnect any missing member. If "
        "that does not help, restore the archive or a backup");
  }
  if (status.backup.has_value() && !status.backup->failure.empty())
    texts.push_back("The last backup has failed: " + Printable(status.backup->failure));
  if (const std::string why = WhyBackupsEnded(status); !why.empty()) {
    texts.push_back("Backups have ended: " + why +
                    ". Give --backup-dir to all nodes, or run regent set expect-backups=off");
  }
  if (status.event_guard.refuses) {
    texts.push_back("Kubernetes events are refused, because the store has reached 80% of its quota (" +
                    CountText(status.event_guard.refused) + " so far on " + NameOf(status, status.member_id) +
                    "). Run regent usage to see what fills it, then stop the writer, delete data or raise "
                    "--quota-backend-bytes. To accept events anyway, run regent set event-guard=off");
  }
  if (status.witness.has_value()) {
    for (std::string& text : WitnessWarnings(status)) texts.push_back(std::move(text));
  } else if (!status.expected_witness.empty()) {
    texts.push_back("The cluster has had no witness since its restore. Run regent witness start --to=" +
                    Printable(status.expected_witness) +
                    " --credentials=FILE, or regent witness stop if the cluster needs none");
  }
  if (status.has_unconfirmed_file) {
    texts.emplace_back(
        "The cluster file admits no machine, because it may have been revoked after the restored state. If the file is "
        "still safe, run regent token accept FILE, and otherwise regent token revoke");
  }
  // This is the newest format that healing needs.
  if (const auto names = OutdatedNodes(status, storage::kFingerprintsFormat); status.healing && !names.empty())
    texts.push_back("The upgrade is incomplete: upgrade, start or remove " + ListText(names, "and"));
  return texts;
}

std::vector<StatusWarning> AllWarnings(const ClusterStatus& status, std::span<const StatusSection> sections) {
  std::vector<StatusWarning> warnings;
  for (std::string& text : WarningTexts(status)) warnings.push_back({std::move(text)});
  for (const StatusSection& section : sections)
    warnings.insert(warnings.end(), section.warnings.begin(), section.warnings.end());
  return warnings;
}

}  // namespace regent::server
