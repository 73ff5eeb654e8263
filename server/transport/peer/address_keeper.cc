#include "server/transport/peer/address_keeper.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "server/base/runtime/json_log.h"
#include "server/transport/peer/address_rules.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr Duration kAddressTick = std::chrono::seconds(1);
// In election timeouts without a leader:
constexpr int kAnnounceAfter = 10;
constexpr int kAnnounceEverywhereAfter = 30;

// Returns whether one was new.
bool AddUrls(std::vector<PeerUrl>& urls, const std::vector<PeerUrl>& more) {
  const size_t before = urls.size();
  for (const PeerUrl& url : more) {
    if (std::ranges::count(urls, url) == 0) urls.push_back(url);
  }
  return urls.size() > before;
}

}  // namespace

std::string OfferedAddress(const Settings& settings, Host& host, const std::vector<std::string>& members) {
  if (!settings.advertises_own_address) return "";
  std::string own = settings.address.empty() ? "" : FindAddress(settings.address, host.CardAddresses());
  for (const std::string& member : members) {
    if (own.empty()) own = host.AddressTowards(member);
  }
  return own.empty() ? host.OwnAddress().value_or("") : own;
}

AddressKeeper::AddressKeeper(Environment environment, std::set<std::string> interfaces,
                             const std::vector<api::Member>& remembered)
    : environment_(std::move(environment)), interfaces_(std::move(interfaces)) {
  for (const api::Member& member : remembered) hints_[{member.id}] = ParsePeerUrls(member.peer_urls);
}

void AddressKeeper::Start() {
  if (!settings_.advertises_own_address) return;
  announcements_.Open(settings_, environment_.host);
  had_leader_at_ = environment_.loop.Now();
  announce_at_ = call_spares_at_ = had_leader_at_ + kAnnounceAfter * settings_.election_timeout;
  Tick();
}

void AddressKeeper::SetMembers(std::vector<api::Member> members) {
  for (const api::Member& before : members_) {
    const auto now = std::ranges::find(members, before.id, &api::Member::id);
    if (now == members.end() || now->peer_urls != before.peer_urls) told_.erase({before.id});
  }
  members_ = std::move(members);
  Connect();
}

void AddressKeeper::Connect() const {
  PeerUrls peers;
  for (const api::Member& member : members_) {
    std::vector<PeerUrl>& urls = peers[{member.id}] = ParsePeerUrls(member.peer_urls);
    for (const PeerUrls* source : {&hints_, &told_}) {
      if (const auto more = source->find({member.id}); more != source->end()) AddUrls(urls, more->second);
    }
  }
  environment_.connect(std::move(peers));
}

void AddressKeeper::OnReached(raft::NodeId by, const std::string& local_host) {
  reached_[by] = local_host;
  const std::map<std::string, std::string> local = environment_.host.LocalAddresses();
  if (const auto found = local.find(local_host); found != local.end()) interfaces_.insert(found->second);
}

void AddressKeeper::Tick() {
  environment_.loop.PostAfter(kAddressTick, [this] { Tick(); });
  Listen();
  const auto own = std::find_if(members_.begin(), members_.end(),
                                [this](const api::Member& member) { return member.id == environment_.self; });
  if (own == members_.end()) return;
  const MonotonicTime now = environment_.loop.Now();
  if (environment_.has_leader()) {
    had_leader_at_ = now;
    announce_at_ = now + kAnnounceAfter * settings_.election_timeout;
    if (std::erase_if(hints_, [this](const auto& hint) { return IsConnected(hint.first); }) > 0) Connect();
    if (!publishing_) Publish(*own);
  } else if (now >= announce_at_) {
    announce_at_ = now + 2 * kAddressTick;
    if (IsKeyed(settings_) && !asking_) AskForAddresses();
    Announce(*own);
  }
  const bool misses_spare = environment_.misses_spare();
  if (misses_spare && now < call_spares_at_) return;
  call_spares_at_ = now + kAnnounceAfter * settings_.election_timeout;
  if (misses_spare) Announce(*own);
}

void AddressKeeper::Announce(const api::Member& own) {
  const bool is_late =
      environment_.loop.Now() - had_leader_at_ >= kAnnounceEverywhereAfter * settings_.election_timeout;
  announcements_.Send(
      own, ChooseCards(interfaces_, OwnHostIn(settings_, own.peer_urls), environment_.host.CardAddresses(), is_late));
}

void AddressKeeper::AskForAddresses() {
  std::vector<api::Member> connected = members_;
  std::erase_if(connected, [this](const api::Member& member) { return !IsConnected({member.id}); });
  if (connected.empty() || connected.size() + 1 == members_.size()) return;
  asking_ = true;
  environment_.ask(connected[asked_++ % connected.size()], [this](const absl::StatusOr<ClusterMembers>& answer) {
    asking_ = false;
    if (answer.ok()) OnAddresses(answer->members);
  });
}

// The other list may be older than this one's, so it only adds addresses.
void AddressKeeper::OnAddresses(const std::vector<api::Member>& theirs) {
  bool has_new = false;
  for (const api::Member& member : members_) {
    const auto told = std::ranges::find(theirs, member.id, &api::Member::id);
    if (told == theirs.end() || told->peer_urls == member.peer_urls || IsConnected({member.id})) continue;
    has_new |= AddUrls(told_[{member.id}], ParsePeerUrls(told->peer_urls));
  }
  if (has_new) Connect();
}

void AddressKeeper::Listen() {
  const PeerUrls before = hints_;
  for (const auto& [member, hosts] : announcements_.Receive(members_)) {
    if (member == environment_.self) continue;
    std::vector<PeerUrl>& urls = hints_[{member}] = {};
    for (const std::string& host : hosts) {
      urls.push_back(ToPeerUrl(settings_.listen_peer_urls.front()));
      urls.back().address.host = host;
    }
  }
  if (hints_ != before) Connect();
}

void AddressKeeper::Publish(const api::Member& own) {
  std::vector<api::Member> others = members_;
  std::erase_if(others, [&own](const api::Member& member) { return member.id == own.id; });
  // Members without keys never connect to an address from a hello, so there is nothing to wait for.
  AddressFacts facts{.published = OwnHostIn(settings_, own.peer_urls),
                     .is_alone = others.empty() || !IsKeyed(settings_)};
  for (const auto& [peer, host] : reached_) {
    if (IsConnected(peer)) facts.reached.push_back(host);
  }
  // Listing the addresses takes long on a machine with many containers.
  const bool may_have_moved = std::ranges::count(facts.reached, facts.published) < std::ssize(facts.reached);
  if (may_have_moved) facts.local = environment_.host.LocalAddresses();
  if (!settings_.address.empty() && (may_have_moved || facts.is_alone || wanted_ != facts.published))
    wanted_ = FindAddress(settings_.address, environment_.host.CardAddresses());
  facts.wanted = wanted_;
  if (facts.is_alone) facts.by_default_route = environment_.host.OwnAddress().value_or("");
  const std::string host = ChooseAddress(facts);
  std::vector<std::string> urls = PeerUrlsAt(settings_, host, others);
  if (host.empty() || own.peer_urls == urls || own.peer_urls == PeerUrlsAt(settings_, host)) return;
  LOG(INFO) << "this machine has a new address" << Field("peer-urls", absl::StrJoin(urls, " "));
  publishing_ = true;
  environment_.publish(std::move(urls), [this] { publishing_ = false; });
}

}  // namespace regent::server
