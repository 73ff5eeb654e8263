#include "server/app/peer_network.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/startup/start/peer_transport.h"
#include "server/transport/peer/address_rules.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr Duration kReachedWithin = std::chrono::seconds(10);

}  // namespace

PeerNetwork::PeerNetwork(Parts parts)
    : parts_(std::move(parts)),
      gatekeeper_({.cluster_id = facts_.identity.cluster_id,
                   .origin = facts_.origin,
                   .id = {facts_.identity.node_id},
                   .restored = facts_.restored,
                   .mutants = parts_.mutants}),
      introductions_(ForIntroductions()) {}

absl::StatusOr<std::unique_ptr<PeerNetwork>> PeerNetwork::Open(Parts parts, std::vector<PeerUrl> listen, uint64_t seed,
                                                               Metrics& metrics) {
  std::unique_ptr<PeerNetwork> network(new PeerNetwork(std::move(parts)));
  const Settings& settings = network->settings_;
  const NodeStorage& storage = network->parts_.storage;
  TransportOptions options = MakeTransportOptions(settings, storage, std::move(listen), seed);
  if (IsKeyed(settings)) {
    REGENT_ASSIGN_OR_RETURN(network->key_, storage.host->key().Digest());
  }
  if (MakesPeerCertificate(settings)) options.keys = &network->keys_;
  REGENT_ASSIGN_OR_RETURN(network->transport_, storage.host->OpenTransport(std::move(options), metrics));
  const MemberFile file = storage.member_file.value_or(MemberFile());
  network->addresses_.emplace(network->ForAddresses(), file.interfaces, file.peers);
  return network;
}

AddressKeeper::Environment PeerNetwork::ForAddresses() {
  const auto publish = [this](std::vector<std::string> urls, std::function<void()> done) {
    node_->Propose(api::MemberUpdateRequest{.id = facts_.identity.node_id, .peer_urls = std::move(urls)},
                   MonotonicTime::max(),
                   [this, done = std::move(done)](const absl::StatusOr<api::WriteResult>&) { raft_loop_.Post(done); });
  };
  // A member that has never started may be a spare that has not learned of its promotion.
  const auto misses_spare = [this] {
    return std::ranges::any_of(node_->other_histories().Nodes(), [](const OtherHistories::KnownNode& one) {
      return (one.is_spare || one.node.incarnation == 0) && !one.takes_part;
    });
  };
  return {.settings = settings_,
          .host = host_,
          .loop = raft_loop_,
          .transport = *transport_,
          .self = facts_.identity.node_id,
          .has_leader = [this] { return node_->HasLeader(); },
          .misses_spare = misses_spare,
          .connect = [this](PeerUrls peers) { transport_->SetPeers(std::move(peers)); },
          .ask = std::bind_front(&PeerNetwork::AskForMembers, this),
          .publish = publish};
}

Introductions::Environment PeerNetwork::ForIntroductions() {
  return {.self = facts_.identity.node_id,
          .loop = raft_loop_,
          .ask = std::bind_front(&PeerNetwork::AskForMembers, this),
          .was_removed = [this](uint64_t member) { return node_->directory().view()->WasRemoved(member); },
          .on_members =
              [this](const std::vector<api::Member>& members) {
                keys_.SetMembers(WithOwnKey(members));
                gatekeeper_.incarnations().SetMembers(members);
                addresses_->SetMembers(WithOwnKey(members));
              }};
}

// The member may have moved while this one was away, so its newest address comes first.
void PeerNetwork::AskForMembers(api::Member member, Questions::MembersDone done) {
  const std::vector<PeerUrl> listed = ParsePeerUrls(member.peer_urls);
  for (const PeerUrl& url : transport_->UrlsOf({member.id})) {
    if (url.secure && std::ranges::count(listed, url) == 0)
      member.peer_urls.insert(member.peer_urls.begin(), "https://" + ToText(url.address));
  }
  host_.questions().AskForMembers(std::move(member), MemberListTimeout(settings_), raft_loop_,
                                  [this, done = std::move(done)](absl::StatusOr<ClusterMembers> list) mutable {
                                    done(RefuseForeignList(std::move(list), facts_.identity.cluster_id, facts_.origin));
                                  });
}

// The cluster learns the key a moment after the start of its first member.
std::vector<api::Member> PeerNetwork::WithOwnKey(std::vector<api::Member> members) const {
  for (api::Member& member : members) {
    if (member.id == facts_.identity.node_id && member.key.empty()) member.key = key_;
  }
  return members;
}

void PeerNetwork::Attach(Node& node, const std::vector<api::Member>& members) {
  node_ = &node;
  if (RepairsItself(settings_)) {
    inquiry_.emplace(settings_, parts_.storage, node, raft_loop_,
                     HistoryInquiry::Events{
                         .on_members = [this](const HistorySummary& witness) { later_members_ = witness.members; },
                         .on_spares_changed = parts_.events.on_changed});
  }
  SetMembers(members);
}

void PeerNetwork::Start(decltype(TransportEvents::on_http2) on_http2) {
  TransportEvents events = MakeEvents();
  events.on_http2 = std::move(on_http2);
  transport_->Start(std::move(events));
  const bool has_joined_now = !settings_.join.empty() && !parts_.storage.joining.empty();
  if (has_joined_now) raft_loop_.PostAfter(kReachedWithin, [this] { CheckReachable(); });
  raft_loop_.Post([this] {
    addresses_->Start();
    if (inquiry_.has_value()) inquiry_->Start();
  });
}

TransportEvents PeerNetwork::MakeEvents() {
  return {
      .on_message =
          [this](raft::Message message) {
            if (ListensTo(message.from)) node_->Step(std::move(message));
          },
      .on_note =
          [this](raft::NodeId from, PeerNote note) {
            if (!ListensTo(from)) return;
            if (const auto* report = std::get_if<MemberReport>(&note)) {
              gatekeeper_.copies().OnReport(from, report->applied, raft_loop_.Now());
            }
            node_->OnNote(from, std::move(note));
          },
      .on_peer_gone =
          [this](raft::NodeId peer) {
            gatekeeper_.copies().OnGone(peer);
            node_->PeerGone(peer);
          },
      .on_refused = [this](raft::NodeId peer, const Refusal& refusal) { OnRefused(peer, refusal); },
      .judge = [this](const Hello& hello, KeyMatch key) { return Evaluate(hello, key); },
      .check_format = [this](raft::NodeId peer, uint8_t readable) { return node_->CheckPeerFormat(peer, readable); },
      .members = [this] { return WithOwnKey(gatekeeper_.incarnations().Complete(node_->directory().ForJoiners())); },
      .page_facts =
          [this] {
            return PeerPageFacts{facts_.identity.cluster_id, node_->directory().view()->members, node_->IsDowngraded()};
          },
      .on_join =
          [this](JoinRequest request, JoinDone done) {
            node_->Join(std::move(request), [this, done = std::move(done)](absl::StatusOr<JoinAnswer> joined) mutable {
              if (joined.ok()) joined->members = WithOwnKey(std::move(joined->members));
              done(std::move(joined));
            });
          },
      .on_history_summary =
          [this](std::string_view payload, const std::string& key) {
            return inquiry_.has_value() ? inquiry_->Answer(payload, key) : "";
          },
      .on_roll_call = [this] { return AnswerRollCall(); },
      .on_unknown_peer = [this] { introductions_.OnUnknownPeer(); },
      .on_reached =
          [this](raft::NodeId peer, const std::string& host) {
            raft_loop_.Post([this, peer, host] {
              addresses_->OnReached(peer, host);
              parts_.events.on_changed();
            });
          }};
}

// ---- on the transport's thread -------------------------------------------------------------------------------------

std::optional<Refusal> PeerNetwork::Evaluate(const Hello& hello, KeyMatch key) {
  std::optional<Refusal> refusal =
      gatekeeper_.Evaluate(hello, node_->StandingOf(hello.from, hello.command_format), key, raft_loop_.Now());
  if (refusal.has_value()) return refusal;
  was_reached_.store(true);
  return std::nullopt;
}

// A member that is new or has just created its cluster learns of the cluster file in a moment. Until then, an answer
// would tell the operator of another machine that the file is wrong.
std::string PeerNetwork::AnswerRollCall() const {
  const std::shared_ptr<const ClusterView> view = node_->directory().view();
  const storage::KnownClusterFile& file = view->settings.cluster_file;
  if (file.hash.empty()) {
    const bool is_alone = view->members.size() == 1 && view->members[0].id == facts_.identity.node_id;
    const bool may_learn =
        is_alone ? !parts_.storage.first_settings.empty() : !settings_.join.empty() && view->members.size() <= 1;
    return may_learn ? "" : EncodeRefusal({.text = "this cluster has no cluster file"});
  }
  return EncodeRollAnswer({.state = file.is_revoked ? RollAnswer::State::kRevoked : RollAnswer::State::kMember}, key_,
                          file.hash);
}

bool PeerNetwork::ListensTo(raft::NodeId peer) const {
  return gatekeeper_.ListensTo([&] { return transport_->ConnectedSince(peer).has_value(); });
}

void PeerNetwork::OnRefused(raft::NodeId peer, const Refusal& refusal) {
  if (refusal.reason == RefusalReason::kOrigin)
    raft_loop_.Post([this, peer] { node_->other_histories().OnOtherRestore(peer); });
  const Reaction reaction = gatekeeper_.OnRefused(peer, refusal.reason, node_->HasLeader(), raft_loop_.Now());
  if (reaction == Reaction::kIgnore) return;
  if (reaction == Reaction::kJoinAgain) return node_->OnLeftBehind(peer, refusal.continued_from);
  if (reaction != Reaction::kShun) return parts_.events.on_refused({reaction, refusal.text});
  LOG_EVERY_N(ERROR, 100) << kOtherRestoreText << Field("remote-peer-id", Hexadecimal(peer.value));
}

// ---- on the raft loop ----------------------------------------------------------------------------------------------

void PeerNetwork::SetMembers(const std::vector<api::Member>& members) {
  introductions_.SetMembers(members);
  parts_.events.on_changed();
}

// A single node may not have published its address yet.
std::vector<std::string> PeerNetwork::CurrentPeerUrls() const {
  const std::shared_ptr<const ClusterView> view = node_->directory().view();
  const api::Member* const own = FindMember(view->members, facts_.identity.node_id);
  const std::string published = own == nullptr ? "" : OwnHostIn(settings_, own->peer_urls);
  const std::string offered = view->members.size() == 1 ? OfferedAddress(settings_, host_, {}) : "";
  return PeerUrlsAt(settings_, offered.empty() ? published : offered);
}

void PeerNetwork::CheckReachable() const {
  LOG_IF(ERROR, !was_reached_.load()) << "no member of the cluster can connect to this node, so it receives no data: "
                                         "open the port in the firewalls, or choose another address with --address"
                                      << Field("peer-urls", absl::StrJoin(CurrentPeerUrls(), " "));
}

}  // namespace regent::server
