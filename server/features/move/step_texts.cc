#include "server/features/move/step_texts.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/admin/describe.h"
#include "server/base/runtime/printable.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/source_evaluation.h"
#include "server/features/move/source_version.h"

namespace regent::server {
namespace {

std::string QuotaText(int64_t bytes) { return bytes > 0 ? BytesText(static_cast<uint64_t>(bytes)) : "none"; }

// No call of etcd shows its flags.
std::string ChangesForClients(const storage::MoveRecord& move, const ClusterStatus& cluster, bool compacts) {
  std::string text = AboutSource(move, "What changes for clients:\n  Any automatic compaction of etcd ends. ");
  text += compacts ? "This cluster compacts by its own --auto-compaction-retention.\n"
                   : "This node has no --auto-compaction-retention. kube-apiserver needs none.\n";
  absl::StrAppend(&text, "  This cluster's quota applies: ", QuotaText(cluster.quota_bytes), ".\n");
  if (cluster.event_guard.on)
    text += "  From 80% of it, Kubernetes events are refused. To keep them, run: regent set event-guard=off\n";
  if (move.source.is_kine) return text + "  Keys that do not begin with / are not taken over.\n";
  text += "  All leases get their full time again. A key whose lease is missing expires after an hour.\n";
  if (SourceVersion::Of(move.source.version) < SourceVersion::Of("3.6.0"))
    text += "  Keys of the API v2 are not taken over, and the fence does not stop their changes.\n";
  return text;
}

}  // namespace

std::string SwitchText(const storage::MoveRecord& move, const ClusterStatus& cluster, bool compacts) {
  std::string text = absl::StrCat("The hashes are equal at revision ", move.evidence.hashed_revision,
                                  AboutSource(move, ", and no client has written to etcd directly for "),
                                  SecondCountText(move.quiet_seconds), ".\n",
                                  ChangesForClients(move, cluster, compacts), MoveNoteLines(move));
  for (const std::string& warning : MoveWarnings(move, KeyNames::kShown))
    absl::StrAppend(&text, "Warning: ", warning, "\n");
  if (move.evidence.evaluated.phase == storage::MovePhase::kNone)
    text += "Warning: Not all nodes are upgraded, so some checks of the source may be missing.\n";
  if (move.source.is_kine) {
    return text +
           "The switch changes nothing in kine. Later writes to kine are lost, and nothing keeps a second cluster from "
           "switching.\nTo undo it by hand, and lose the writes since the switch, stop all nodes of Regent for good, "
           "and restart the clients on kine.";
  }
  return absl::StrCat(
      text, "The switch raises the alarm CORRUPT on etcd, for the invented member ", move.FenceId(move.state.fence + 1),
      ". That damages nothing,\nbut etcd then refuses all writes and reports itself as unhealthy.\n"
      "To return with all writes, run: regent move back FILE\n"
      "To undo it by hand, and lose the writes since the switch, stop all nodes of Regent for good, and run on "
      "etcd: etcdctl alarm disarm");
}

std::string WayBackText(const storage::MoveRecord& move, int64_t bytes, bool has_users, const std::string& file) {
  const storage::MoveEvidence& evidence = move.evidence;
  const int64_t needed = QuotaFor(bytes);
  std::string text = absl::StrCat("etcd needs a quota of about ", QuotaText(needed), " for this data. ");
  if (evidence.quota_bytes >= needed) {
    absl::StrAppend(&text, "It has ", QuotaText(evidence.quota_bytes), ".\n");
  } else {
    absl::StrAppend(
        &text, evidence.quota_bytes > 0 ? "It has only " + QuotaText(evidence.quota_bytes) + ", so" : "If it has less,",
        " start it with --quota-backend-bytes=", needed, "\n");
  }
  if (has_users)
    text +=
        "etcd gets this cluster's users. If the move's own user has changed since the switch, repeat regent move start "
        "after the restore.\n";
  for (const storage::SourceFinding& finding : FindingsOf(move)) {
    if (finding.name == kSilentUrl)
      absl::StrAppend(&text, "All members are needed. ", FindingText(finding, KeyNames::kHidden), "\n");
  }
  std::vector<storage::EtcdMember> voters = evidence.voters;
  if (voters.empty()) voters = {{"NAME", {"PEER_URL"}}};
  std::vector<std::string> cluster;
  for (const storage::EtcdMember& voter : voters) {
    for (const std::string& url : voter.peer_urls) cluster.push_back(voter.name + "=" + url);
  }
  text += evidence.voters.empty() ? "etcd's members are not known. List them all in --initial-cluster"
                                  : "Give all of these flags";
  text +=
      ", or each member forms a cluster of its own. Use the tool of etcd's own version. DIR is the member's data "
      "directory:\n";
  const char* const program =
      SourceVersion::Of(move.source.version) < SourceVersion::Of("3.5.0") ? "etcdctl" : "etcdutl";
  for (const storage::EtcdMember& voter : voters) {
    absl::StrAppend(
        &text, "  ", program, " snapshot restore ", QuoteForShell(file), " --name=", QuoteForShell(voter.name),
        " --initial-cluster=", QuoteForShell(absl::StrJoin(cluster, ",")),
        " --initial-advertise-peer-urls=", QuoteForShell(absl::StrJoin(voter.peer_urls, ",")), " --data-dir=DIR\n");
  }
  return text;
}

}  // namespace regent::server
