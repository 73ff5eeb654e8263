#include "server/peer_network.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/members/find_member.h"
#include "server/net/own_address.h"
#include "server/net/public_key.h"
#include "server/peer/fetch_members.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/start/returning.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kAskForIntroduction{500};
constexpr Duration kReachedWithin = std::chrono::seconds(10);
constexpr Duration kPublishAddressAgain = std::chrono::seconds(1);
// A member that restarts can be taken for a copy until the others notice that its former process has ended.
constexpr Duration kCopyFor = 2 * Copies::kSilent;
constexpr Duration kCopyGap = std::chrono::seconds(3);

PeerUrls PeersOf(const std::vector<api::Member>& members) {
  PeerUrls peers;
  for (const api::Member& member : members) peers[{member.id}] = ParsePeerUrls(member.peer_urls);
  return peers;
}

// The URLs to advertise now. If this machine's address is advertised and has changed, the new one takes its place.
std::vector<std::string> CurrentPeerUrls(const Settings& settings) {
  std::vector<std::string> texts;
  const absl::StatusOr<std::string> own =
      settings.advertises_own_address ? OwnAddress() : absl::NotFoundError("the address is configured");
  for (const Url& url : settings.initial_advertise_peer_urls) {
    const bool is_ipv6 = own.ok() && own->find(':') != std::string::npos;
    const std::string host = !own.ok() ? "" : is_ipv6 ? "[" + *own + "]" : *own;
    texts.push_back(own.ok() ? Url::Tcp(url.scheme, host, url.port).text : url.text);
  }
  return texts;
}

}  // namespace

PeerNetwork::PeerNetwork(const Settings& settings, const NodeStorage& storage, Loops loops)
    : settings_(settings),
      facts_(storage.facts),
      tls_(PeerTls(settings)),
      has_joined_now_(!settings.join.empty() && !storage.joining.empty()),
      files_(*storage.files),
      raft_loop_(loops.raft),
      background_(loops.background),
      introductions_(ForIntroductions(loops.background)) {}

absl::StatusOr<std::unique_ptr<PeerNetwork>> PeerNetwork::Open(const Settings& settings, const NodeStorage& storage,
                                                               std::vector<PeerUrl> listen, uint64_t seed, Loops loops,
                                                               Metrics& metrics) {
  std::unique_ptr<PeerNetwork> network(new PeerNetwork(settings, storage, loops));
  TransportOptions options{.cluster_id = storage.facts.identity.cluster_id,
                           .self = {storage.facts.identity.node_id},
                           .incarnation = storage.facts.incarnation,
                           .listen = std::move(listen),
                           .advertise = [raw = network.get()] { return raw->Advertise(); },
                           .tls = network->tls_,
                           .last_index = storage.recovered.last_index,
                           .process = seed | 1,
                           .seed = seed};
  if (IsKeyed(settings)) {
    REGENT_ASSIGN_OR_RETURN(network->key_, FileKeyDigest(network->tls_->certificate_file));
  }
  if (MakesPeerCertificate(settings)) options.keys = &network->keys_;
  REGENT_ASSIGN_OR_RETURN(network->transport_, TcpTransport::Open(std::move(options), metrics));
  return network;
}

Introductions::Environment PeerNetwork::ForIntroductions(Loop& background) {
  return {.self = facts_.identity.node_id,
          .cluster_id = facts_.identity.cluster_id,
          .loop = raft_loop_,
          .asking = background,
          .ask =
              [this](const api::Member& member) {
                return FetchMembers(ParsePeerUrls(member.peer_urls), tls_, kAskForIntroduction, member.key);
              },
          .was_removed = [this](uint64_t member) { return node_->directory().WasRemoved(member); },
          .on_members =
              [this](const std::vector<api::Member>& members) {
                keys_.SetMembers(WithOwnKey(members));
                incarnations_.SetMembers(members);
                transport_->SetPeers(PeersOf(members));
              }};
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
  SetMembers(members);
}

void PeerNetwork::Start(Events events) {
  events_ = std::move(events);
  transport_->Start(MakeEvents());
  if (has_joined_now_) raft_loop_.PostAfter(kReachedWithin, [this] { CheckReachable(); });
  if (settings_.advertises_own_address) raft_loop_.Post([this] { PublishAddress(); });
}

TransportEvents PeerNetwork::MakeEvents() {
  return {
      .on_message = [this](raft::Message message) { node_->Step(std::move(message)); },
      .on_note =
          [this](raft::NodeId from, PeerNote note) {
            if (const auto* report = std::get_if<MemberReport>(&note)) {
              // A member with the data of the former cluster refuses this one (HasFormerData). Its report would make all
              // others look as if they lacked committed entries.
              if (facts_.restored && !transport_->ConnectedSince(from).has_value()) return;
              copies_.OnReport(from, report->applied, SteadyNow());
            }
            node_->OnNote(from, std::move(note));
          },
      .on_peer_gone =
          [this](raft::NodeId peer) {
            copies_.OnGone(peer);
            node_->PeerGone(peer);
          },
      .on_refused = [this](raft::NodeId peer, const Refusal& refusal) { OnRefused(peer, refusal); },
      .was_left_behind = [this](raft::NodeId peer) { return WasLeftBehind(peer); },
      .admit = [this](const Hello& hello) { return Admit(hello); },
      .check_format = [this](raft::NodeId peer, uint8_t readable) { return node_->CheckPeerFormat(peer, readable); },
      .members = [this] { return WithOwnKey(incarnations_.Complete(node_->directory().ForJoiners())); },
      .on_join =
          [this](JoinRequest request, JoinDone done) {
            node_->Join(std::move(request), [this, done = std::move(done)](absl::StatusOr<JoinAnswer> joined) mutable {
              if (joined.ok()) joined->members = WithOwnKey(std::move(joined->members));
              done(std::move(joined));
            });
          },
      .on_unknown_peer = [this] { introductions_.OnUnknownPeer(); }};
}

// ---- on the transport's thread -------------------------------------------------------------------------------------

std::optional<Refusal> PeerNetwork::WasLeftBehind(raft::NodeId peer) const {
  const std::optional<raft::LogEnd> end = node_->directory().ContinuedWithout(peer.value);
  if (!end.has_value()) return std::nullopt;
  return Refusal{
      .reason = RefusalReason::kRecovered,
      .text = "the cluster continued without the member, because it did not respond when `regent recover` ran",
      .continued_from = *end};
}

std::optional<Refusal> PeerNetwork::Admit(const Hello& hello) {
  if (node_->directory().WasRemoved(hello.from.value)) {
    return Refusal{RefusalReason::kRemoved, "the member was removed from the cluster"};
  }
  // The caller refuses a peer whose key cannot be checked yet. Such a peer must not count as the member's process.
  if (IsKeyed(settings_) && keys_.Compare(hello.from, "") == KeyMatch::kUnknownMember) return std::nullopt;
  if (std::optional<Refusal> refusal = incarnations_.Judge(hello)) return refusal;
  if (std::optional<Refusal> refusal = copies_.Judge(hello, SteadyNow())) return refusal;
  was_reached_.store(true);
  return std::nullopt;
}

void PeerNetwork::OnRefused(raft::NodeId peer, const Refusal& refusal) {
  // This member may have been removed while it did not run, so that its own log does not say so. But if it follows a
  // leader, its cluster has not removed it. The refusal then comes from a member that left by --force-new-cluster.
  const bool was_removed = refusal.reason == RefusalReason::kRemoved && !node_->HasLeader();
  const bool forgot = refusal.reason == RefusalReason::kForgot;
  if ((was_removed || forgot) && HasFormerData(peer)) return;
  if (was_removed) events_.on_removed();
  if (forgot || refusal.reason == RefusalReason::kOlderCopy) events_.on_fatal(refusal.text);
  if (refusal.reason == RefusalReason::kRecovered) node_->OnLeftBehind(peer, refusal.continued_from);
  if (refusal.reason != RefusalReason::kCopy) return;
  const MonotonicTime now = SteadyNow();
  if (!copy_since_.has_value() || now - copy_last_ > kCopyGap) copy_since_ = now;
  copy_last_ = now;
  if (now - *copy_since_ >= kCopyFor) events_.on_fatal(refusal.text);
}

// Whether a member that finds this one removed, or without its data, is wrong. A restored cluster has the IDs of the former
// one. If a machine was down during the restore, its member returns with the old data, and refuses all restored members. They
// continue without it if they are a majority.
bool PeerNetwork::HasFormerData(raft::NodeId peer) {
  const std::shared_ptr<const std::vector<api::Member>> members = node_->directory().current();
  if (!facts_.restored || FindMember(*members, peer.value) == nullptr) return false;
  former_.insert(peer.value);
  size_t voters = 0, former = 0;
  for (const api::Member& member : *members) {
    if (member.is_learner) continue;
    ++voters;
    former += former_.count(member.id);
  }
  if (2 * (voters - former) <= voters) return false;
  incarnations_.Forget(peer);  // its next data directory will have another one
  LOG_EVERY_N(ERROR, 100) << "a member has the data from before the restore, so it cannot take part: stop it, move its "
                             "data away, and restore the same file or backup there"
                          << Field("remote-peer-id", Hexadecimal(peer.value));
  return true;
}

std::vector<PeerUrl> PeerNetwork::Advertise() {
  std::vector<std::string> urls = CurrentPeerUrls(settings_);
  if (settings_.advertises_own_address && urls != std::exchange(advertised_, urls)) {
    raft_loop_.Post([this] { PublishAddress(); });
  }
  return ParsePeerUrls(urls);
}

// ---- on the raft loop ----------------------------------------------------------------------------------------------

void PeerNetwork::Return(raft::NodeId through) {
  // After a crash, the store may lack the member, but the log names it.
  const std::vector<api::Member> members = node_->directory().ForJoiners();
  const api::Member* const found = FindMember(members, through.value);
  if (found == nullptr) return;
  // From now on, the data may be given up at any moment. Otherwise, this member could elect a leader together with other
  // lost members, and acknowledge writes. If it may not return, it stays silent, and the next refusal calls this again.
  node_->SetSilent(true);
  background_.Post([this, member = *found] {
    const absl::StatusOr<ReturnRequest> request = AskToReturn(settings_, facts_.identity.node_id, member);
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

// Tries again until the member list has this member's current address.
void PeerNetwork::PublishAddress() {
  if (publishing_) return;
  const std::shared_ptr<const std::vector<api::Member>> members = node_->directory().current();
  const api::Member* const own = FindMember(*members, facts_.identity.node_id);
  std::vector<std::string> urls = CurrentPeerUrls(settings_);
  if (own != nullptr && own->peer_urls == urls) return;
  publishing_ = true;
  const auto again = [this] {
    raft_loop_.PostAfter(kPublishAddressAgain, [this] {
      publishing_ = false;
      PublishAddress();
    });
  };
  if (own == nullptr) return again();  // its addition is not applied here yet
  // After a power failure, the network may start later than this process. Its address is then not known yet, and the one
  // from the settings can be 127.0.0.1.
  if (!OwnAddress().ok()) return again();
  LOG(INFO) << "this machine has a new address" << Field("peer-urls", absl::StrJoin(urls, " "));
  node_->Propose(api::MemberUpdateRequest{.id = own->id, .peer_urls = std::move(urls)},
                 raft_loop_.Now() + std::chrono::seconds(5),
                 [again](const absl::StatusOr<api::WriteResult>&) { again(); });
}

void PeerNetwork::CheckReachable() const {
  LOG_IF(ERROR, !was_reached_.load()) << "no member of the cluster can connect to this node, so it receives no data: "
                                         "open the port in the firewalls, or "
                                         "set --initial-advertise-peer-urls to an address that the members can reach"
                                      << Field("peer-urls", absl::StrJoin(CurrentPeerUrls(settings_), " "));
}

}  // namespace regent::server
