#include "server/peer_network.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/members/find_member.h"
#include "server/net/own_address.h"
#include "server/net/public_key.h"
#include "server/peer/address_rules.h"
#include "server/peer/fetch_members.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/start/peer_transport.h"
#include "server/start/repair.h"
#include "server/start/returning.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/cluster/healing_records.h"

namespace regent::server {
namespace {

constexpr Duration kReachedWithin = std::chrono::seconds(10);
constexpr Duration kCheckMemberFile = std::chrono::seconds(10);

}  // namespace

PeerNetwork::PeerNetwork(const Settings& settings, const NodeStorage& storage, Loops loops)
    : settings_(settings),
      facts_(storage.facts),
      tls_(PeerTls(settings)),
      has_joined_now_(!settings.join.empty() && !storage.joining.empty()),
      storage_(storage),
      files_(*storage.files),
      raft_loop_(loops.raft),
      background_(loops.background),
      gatekeeper_({.cluster_id = facts_.identity.cluster_id,
                   .origin = facts_.origin,
                   .id = {facts_.identity.node_id},
                   .restored = facts_.restored}),
      introductions_(ForIntroductions(loops.background)) {}

absl::StatusOr<std::unique_ptr<PeerNetwork>> PeerNetwork::Open(const Settings& settings, const NodeStorage& storage,
                                                               std::vector<PeerUrl> listen, uint64_t seed, Loops loops,
                                                               Metrics& metrics) {
  std::unique_ptr<PeerNetwork> network(new PeerNetwork(settings, storage, loops));
  TransportOptions options = MakeTransportOptions(settings, storage, std::move(listen), seed);
  if (IsKeyed(settings)) {
    REGENT_ASSIGN_OR_RETURN(network->key_, FileKeyDigest(network->tls_->certificate_file));
  }
  if (MakesPeerCertificate(settings)) options.keys = &network->keys_;
  REGENT_ASSIGN_OR_RETURN(network->transport_, TcpTransport::Open(std::move(options), metrics));
  const MemberFile file = storage.member_file.value_or(MemberFile());
  network->addresses_.emplace(network->ForAddresses(), file.interfaces, file.peers);
  if (RepairsItself(settings)) network->member_file_.emplace(settings, storage);
  return network;
}

AddressKeeper::Environment PeerNetwork::ForAddresses() {
  const auto publish = [this](std::vector<std::string> urls, std::function<void()> done) {
    node_->Propose(api::MemberUpdateRequest{.id = facts_.identity.node_id, .peer_urls = std::move(urls)},
                   MonotonicTime::max(),
                   [this, done = std::move(done)](const absl::StatusOr<api::WriteResult>&) { raft_loop_.Post(done); });
  };
  return {.settings = settings_,
          .loop = raft_loop_,
          .transport = *transport_,
          .self = facts_.identity.node_id,
          .has_leader = [this] { return node_->HasLeader(); },
          .connect = [this](PeerUrls peers) { transport_->SetPeers(std::move(peers)); },
          .publish = publish};
}

Introductions::Environment PeerNetwork::ForIntroductions(Loop& background) {
  return {.self = facts_.identity.node_id,
          .cluster_id = facts_.identity.cluster_id,
          .loop = raft_loop_,
          .asking = background,
          .ask =
              [this](const api::Member& member) {
                return FetchMembers(ParsePeerUrls(member.peer_urls), tls_, PatienceForMemberList(settings_),
                                    member.key);
              },
          .was_removed = [this](uint64_t member) { return node_->directory().WasRemoved(member); },
          .on_members =
              [this](const std::vector<api::Member>& members) {
                keys_.SetMembers(WithOwnKey(members));
                gatekeeper_.incarnations().SetMembers(members);
                addresses_->SetMembers(WithOwnKey(members));
              },
          .origin = facts_.origin};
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
  if (member_file_.has_value()) {
    witnesses_.emplace(
        settings_, storage_, node, raft_loop_,
        Witnesses::Events{.on_members = [this](const Testimony& witness) { later_members_ = witness.members; },
                          .on_spares_changed = [this] { UpdateMemberFile(); }});
  }
  SetMembers(members);
}

void PeerNetwork::Start(Events events) {
  events_ = std::move(events);
  transport_->Start(MakeEvents());
  if (has_joined_now_) raft_loop_.PostAfter(kReachedWithin, [this] { CheckReachable(); });
  raft_loop_.Post([this] {
    addresses_->Start();
    if (member_file_.has_value()) CheckMemberFile();
    if (witnesses_.has_value()) witnesses_->Start();
  });
}

void PeerNetwork::Stop() {
  transport_->Stop();
  if (witnesses_.has_value()) witnesses_->Stop();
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
              gatekeeper_.copies().OnReport(from, report->applied, SteadyNow());
            }
            node_->OnNote(from, std::move(note));
          },
      .on_peer_gone =
          [this](raft::NodeId peer) {
            gatekeeper_.copies().OnGone(peer);
            node_->PeerGone(peer);
          },
      .on_refused = [this](raft::NodeId peer, const Refusal& refusal) { OnRefused(peer, refusal); },
      .judge = [this](const Hello& hello, KeyMatch key) { return Judge(hello, key); },
      .check_format = [this](raft::NodeId peer, uint8_t readable) { return node_->CheckPeerFormat(peer, readable); },
      .members = [this] { return WithOwnKey(gatekeeper_.incarnations().Complete(node_->directory().ForJoiners())); },
      .page_facts =
          [this] {
            return PeerPageFacts{facts_.identity.cluster_id, *node_->directory().current(), node_->IsDowngraded()};
          },
      .on_join =
          [this](JoinRequest request, JoinDone done) {
            node_->Join(std::move(request), [this, done = std::move(done)](absl::StatusOr<JoinAnswer> joined) mutable {
              if (joined.ok()) joined->members = WithOwnKey(std::move(joined->members));
              done(std::move(joined));
            });
          },
      .on_http2 = events_.on_http2,
      .on_testimony =
          [this](std::string_view payload, const std::string& key) {
            return witnesses_.has_value() ? witnesses_->Answer(payload, key) : "";
          },
      .on_unknown_peer = [this] { introductions_.OnUnknownPeer(); },
      .on_reached =
          [this](raft::NodeId peer, const std::string& host) {
            raft_loop_.Post([this, peer, host] {
              addresses_->OnReached(peer, host);
              UpdateMemberFile();
            });
          }};
}

// ---- on the transport's thread -------------------------------------------------------------------------------------

std::optional<Refusal> PeerNetwork::Judge(const Hello& hello, KeyMatch key) {
  std::optional<Refusal> refusal =
      gatekeeper_.Judge(hello, node_->StandingOf(hello.from, hello.command_format), key, SteadyNow());
  if (!refusal.has_value()) was_reached_.store(true);
  return refusal;
}

bool PeerNetwork::ListensTo(raft::NodeId peer) const {
  return gatekeeper_.ListensTo([&] { return transport_->ConnectedSince(peer).has_value(); });
}

void PeerNetwork::OnRefused(raft::NodeId peer, const Refusal& refusal) {
  if (refusal.reason == RefusalReason::kOrigin)
    raft_loop_.Post([this, peer] { node_->other_histories().OnOtherRestore(peer); });
  switch (gatekeeper_.OnRefused(peer, refusal.reason, node_->HasLeader(), SteadyNow())) {
    case Reaction::kIgnore:
      return;
    case Reaction::kShun: {
      LOG_EVERY_N(ERROR, 100) << kOtherRestoreText << Field("remote-peer-id", Hexadecimal(peer.value));
      return;
    }
    case Reaction::kLeave:
      return events_.on_removed();
    case Reaction::kReturn:
      RecordForRepair(settings_, DamageRecord::Kind::kReplaced, refusal.text);
      return events_.on_fatal(refusal.text);
    case Reaction::kBeSpare:
      return member_file_.has_value() ? BecomeSpare() : events_.on_removed();
    case Reaction::kRepair:
      RecordForRepair(settings_, DamageRecord::Kind::kUseless,
                      "the data directory is an older copy of what this member had");
      [[fallthrough]];
    case Reaction::kFail:
      return events_.on_fatal(refusal.text);
    case Reaction::kJoinAgain:
      return node_->OnLeftBehind(peer, refusal.continued_from);
  }
}

// ---- on the raft loop ----------------------------------------------------------------------------------------------

void PeerNetwork::Return(raft::NodeId through) {
  // After a crash, the store may lack the member, but the log names it.
  const std::vector<api::Member> members = node_->directory().ForJoiners();
  std::vector<api::Member> asked = later_members_;
  if (const api::Member* const found = FindMember(members, through.value)) asked.insert(asked.begin(), *found);
  if (asked.empty() && !witnesses_.has_value()) return;
  // From now on, the data may be given up at any moment. Otherwise, this member could elect a leader together with other
  // lost members, and acknowledge writes. If it may not return, it stays silent, and the next refusal calls this again.
  node_->SetSilent(true);
  background_.Post([this, asked = std::move(asked)] {
    absl::StatusOr<ReturnRequest> request = absl::UnavailableError("its key is not admitted any more: run regent join");
    for (size_t i = 0; i < asked.size() && !request.ok(); ++i)
      request = AskToReturn(settings_, facts_.identity.node_id, asked[i]);
    const absl::Status written =
        request.ok() ? WriteReturnRequest(files_, DataDirectory(settings_), *request) : request.status();
    if (written.ok()) return events_.on_restart();
    if (!IsKeyed(settings_)) {
      // It cannot join again by itself. If it went on, it could continue the old cluster together with other lost members.
      constexpr char kAdvice[] = ": move the member's data directory away, and add it as a new member";
      return events_.on_fatal("the cluster continued without this member after `regent recover`" +
                              std::string(kAdvice));
    }
    LOG(ERROR) << "the cluster continued without this member after `regent recover`, but it cannot join again yet"
               << Field("error", std::string(written.message()));
  });
}

void PeerNetwork::SetMembers(const std::vector<api::Member>& members) {
  introductions_.SetMembers(members);
  UpdateMemberFile();
}

void PeerNetwork::CheckMemberFile() {
  raft_loop_.PostAfter(kCheckMemberFile, [this] { CheckMemberFile(); });
  UpdateMemberFile();
}

void PeerNetwork::UpdateMemberFile() {
  if (!member_file_.has_value() || !node_->ready()) return;
  background_.Post([this, interfaces = addresses_->interfaces(), spares = witnesses_->spares()] {
    member_file_->Update([&] {
      return MemberFileKeeper::Seen{*node_->directory().current(),
                                    storage::IsHealingOn(*node_->directory().settings()),
                                    interfaces,
                                    storage::TermsIn(*node_->directory().settings()),
                                    spares,
                                    witnesses_->history()};
    });
  });
}

void PeerNetwork::OnRemoved() {
  if (member_file_.has_value()) member_file_->Discard();
}

void PeerNetwork::BecomeSpare() {
  if (becomes_spare_.exchange(true)) return;
  LOG(INFO) << "the cluster has enough copies, so this standby becomes a spare";
  background_.Post([this] {
    const absl::Status written = member_file_->BecomeSpare(node_->directory().ForJoiners(), witnesses_->history());
    LOG_IF(WARNING, !written.ok()) << "cannot write the member file: " << written;
    // If no copy was written, the next start asks the cluster.
    if (!written.ok()) RecordForRepair(settings_, DamageRecord::Kind::kReplaced, "this node has become a spare");
    events_.on_restart();
  });
}

// A single node may not have published its address yet.
std::vector<std::string> PeerNetwork::CurrentPeerUrls() const {
  const std::shared_ptr<const std::vector<api::Member>> members = node_->directory().current();
  const api::Member* const own = FindMember(*members, facts_.identity.node_id);
  const std::string published = own == nullptr ? "" : OwnHostIn(settings_, own->peer_urls);
  return PeerUrlsAt(settings_, members->size() == 1 ? OwnAddress().value_or(published) : published);
}

void PeerNetwork::CheckReachable() const {
  LOG_IF(ERROR, !was_reached_.load()) << "no member of the cluster can connect to this node, so it receives no data: "
                                         "open the port in the firewalls, or "
                                         "set --initial-advertise-peer-urls to an address that the members can reach"
                                      << Field("peer-urls", absl::StrJoin(CurrentPeerUrls(), " "));
}

}  // namespace regent::server
