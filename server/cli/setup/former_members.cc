#include "server/cli/setup/former_members.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <future>
#include <set>

#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/base/net/self_certificate.h"
#include "server/base/runtime/printable.h"
#include "server/transport/peer/fetch_members.h"
#include "server/transport/peer/history_summary.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kFormerNodeTimeout{5};

// Returns the node's name and address, or an empty string if it does not run.
std::string DescribeIfRunning(const api::Member& node, const Surveyed& own, const TlsOptions& tls) {
  const MemberFile file = own.member_file.value_or(std::nullopt).value_or(MemberFile());
  const storage::NodeFacts self = own.owner.value_or(storage::NodeFacts{.identity = {.node_id = file.node_id}});
  for (const std::string& text : node.peer_urls) {
    const std::vector<PeerUrl> url = ParsePeerUrls({text});
    if (url.empty()) continue;
    const auto shown = [&url](const std::string& name) { return Printable(name + " (" + url[0].address.host + ")"); };
    // The members of a static cluster without TLS answer only a request for their list.
    if (!url[0].secure && node.name != self.name && FetchMembers(url, std::nullopt, kFormerNodeTimeout).ok())
      return shown(node.name);
    const auto heard = AskForHistorySummary({.peer_urls = {text}, .key = node.key}, {}, tls, kFormerNodeTimeout);
    if (!heard.has_value() || heard->summary.node_id == self.identity.node_id) continue;
    if (heard->has_known_key || heard->summary.name == node.name) return shown(heard->summary.name);
  }
  return "";
}

}  // namespace

absl::Status RefuseRunningNodes(const std::vector<api::Member>& nodes, const Surveyed& own,
                                const std::string& scratch) {
  if (nodes.empty()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(EnsureSelfCertificate(scratch, {"localhost"}, /*years=*/1));
  const TlsOptions tls{.certificate_file = SelfCertificatePath(scratch),
                       .key_file = SelfKeyPath(scratch),
                       .hosts = PinnedKeys{},
                       .callers = PinnedKeys{}};
  std::vector<std::future<std::string>> answers;
  answers.reserve(nodes.size());
  for (const api::Member& node : nodes)
    answers.push_back(std::async(std::launch::async, [&] { return DescribeIfRunning(node, own, tls); }));
  std::set<std::string> running;
  for (std::future<std::string>& answer : answers) running.insert(answer.get());
  running.erase("");
  if (running.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(std::format(
      "the former cluster still runs on {}, and would continue as a second cluster. Run this command there, and on all "
      "other machines of that cluster, and then repeat the restore:\n  systemctl disable --now regent\nTo practise "
      "beside the running cluster instead, add --rehearsal on a machine outside it. Nothing was changed.",
      ListText({running.begin(), running.end()}, "and")));
}

}  // namespace regent::server
