#include "server/transport/peer/peer_pages.h"

#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "server/base/runtime/json_object.h"

namespace regent::server {
namespace {

std::string PageResponse(std::string_view status, const std::string& headers, const std::string& body) {
  return "HTTP/1.1 " + std::string(status) + "\r\n" + headers + "Content-Length: " + std::to_string(body.size()) +
         "\r\nConnection: close\r\n\r\n" + body;
}

std::string MembersPage(const std::vector<api::Member>& members) {
  std::string list;
  for (const api::Member& member : members) {
    JsonObject one;
    one.Number("id", member.id).Texts("peerURLs", member.peer_urls);
    if (member.is_learner && !member.awaits_vote) one.Flag("isLearner", true);
    if (!member.name.empty()) one.Text("name", member.name);
    if (!member.client_urls.empty()) one.Texts("clientURLs", member.client_urls);
    list += (list.empty() ? "" : ",") + one.Take();
  }
  return "[" + list + "]\n";
}

}  // namespace

bool IsWholePageRequest(std::string_view received) { return received.contains("\n\r\n") || received.contains("\n\n"); }

std::string PeerPage(std::string_view request, const PeerPageFacts& facts) {
  const std::string_view target = request.substr(request.find(' ') + 1);
  const std::string_view path = target.substr(0, target.find_first_of("? \r\n"));
  const std::string json = "Content-Type: application/json\r\n";
  if (path == "/members") {
    return PageResponse("200 OK", json + "X-Etcd-Cluster-Id: " + Hexadecimal(facts.cluster_id) + "\r\n",
                        MembersPage(facts.members));
  }
  if (path != "/version")
    return PageResponse("404 Not Found", "Content-Type: text/plain; charset=utf-8\r\n", "404 page not found\n");
  JsonObject versions;
  versions.Text("etcdserver", api::kServerVersion);
  versions.Text("etcdcluster", facts.is_downgraded ? api::kDowngradeVersion : api::kClusterVersion);
  versions.Text("storage", facts.is_downgraded ? api::kDowngradeVersion : api::kStorageVersion);
  return PageResponse("200 OK", json, versions.Take());
}

}  // namespace regent::server
