#include "server/app/spare_port.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/transport/peer/history_summary.h"
#include "server/transport/peer/join_requests.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr char kIsSpareText[] = "the node at this address is a spare";

std::string AnswerAsSpare(HistorySummary own, MemberLinks& links, std::string_view payload, const std::string& key) {
  const std::optional<HistorySummary> question = DecodeHistorySummary(payload);
  if (!question.has_value()) return "";
  std::vector<api::Member> members = ToPeers(links.members());
  const bool is_known = std::ranges::count(members, key, &api::Member::key) > 0;
  // The node that asks may know no other node of this history.
  const std::shared_ptr<const SpareAnswer> chosen = links.answer();
  own.has_leader = chosen != nullptr && chosen->serves;
  return EncodeHistorySummary(
      AnswerQuestion(std::move(own), links.history(), std::move(members), *question, key, is_known));
}

// The member that serves this spare, with only its key and its peer URLs.
std::optional<api::Member> ServingMember(MemberLinks& links) {
  const std::vector<api::Member> members = ToPeers(links.members());
  const auto chosen = std::ranges::find(members, links.Choose().member, &api::Member::id);
  if (chosen == members.end()) return std::nullopt;
  return api::Member{.peer_urls = chosen->peer_urls, .key = chosen->key};
}

// A node without a token asks each member that it knows.
absl::Status RefuseJoinAsSpare(const JoinRequest& request, MemberLinks& links) {
  if (request.secret.empty()) return absl::UnavailableError(kIsSpareText);
  const absl::Status refusal = absl::UnavailableError(
      "the node that issued this token is now a spare. If this lasts, run `regent token` for a new join command");
  const std::optional<api::Member> member = ServingMember(links);
  return member.has_value() ? WithReferral(refusal, *member) : refusal;
}

}  // namespace

absl::StatusOr<std::unique_ptr<SparePort>> SparePort::Open(const Settings& settings, const NodeStorage& storage,
                                                           std::vector<PeerUrl> listen, MemberLinks& links,
                                                           Metrics& metrics) {
  const MemberFile& file = *storage.member_file;
  std::unique_ptr<SparePort> port(new SparePort());
  TransportOptions options{
      .self = {file.node_id}, .listen = std::move(listen), .tls = PeerTls(settings), .keys = &port->keys_};
  REGENT_ASSIGN_OR_RETURN(port->transport_, storage.host->OpenTransport(std::move(options), metrics));
  const HistorySummary own{.cluster_id = file.cluster_id,
                           .origin = file.origin,
                           .node_id = file.node_id,
                           .name = settings.name,
                           .is_spare = true};
  TransportEvents events;
  events.judge = [](const Hello&, KeyMatch) { return Refusal{RefusalReason::kNotMe, kIsSpareText}; };
  events.on_join = [&links](const JoinRequest& request, JoinDone done) { done(RefuseJoinAsSpare(request, links)); };
  events.on_history_summary = [own, &links](std::string_view payload, const std::string& key) {
    return AnswerAsSpare(own, links, payload, key);
  };
  events.on_roll_call = [&links] {
    const std::optional<api::Member> member = ServingMember(links);
    return member.has_value() ? EncodeKeyedMembers({.members = {*member}}) : "";
  };
  port->transport_->Start(std::move(events));
  return port;
}

SparePort::~SparePort() {
  if (transport_ != nullptr) transport_->Stop();
}

}  // namespace regent::server
