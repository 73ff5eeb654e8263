#include "server/app/spare_runtime.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "server/app/role_rules.h"
#include "server/base/config/version.h"
#include "server/base/runtime/json_log.h"
#include "server/startup/start/joining_node.h"
#include "server/transport/peer/address_keeper.h"
#include "server/transport/peer/address_rules.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr Duration kWriteFileAgain = std::chrono::minutes(1);
constexpr int kAskAfter = 2, kAskAgainAfter = 10;  // election timeouts without an answer to a report

}  // namespace

MemberLinks::Options MakeLinkOptions(const Settings& settings, const NodeStorage& storage, uint64_t process,
                                     std::function<Capacity()> measure) {
  const auto describe = [settings, &storage, process, measure = std::move(measure)] {
    const JoinRequest own = MakeJoinRequest(settings, *storage.files);
    SpareReport report{.process = process,
                       .version = std::string(kRegentVersion),
                       .zone = settings.zone,
                       .peer_urls = own.peer_urls,
                       .capacity = measure()};
    report.capacity.disk_bytes = own.free_bytes;
    report.has_backup_dir = !settings.backup_dir.empty();
    return report;
  };
  const MemberFile& file = *storage.member_file;
  return {.self = file.node_id,
          .members = ToListed(file.peers),
          .history = file.history,
          .election_timeout = settings.election_timeout,
          .describe = describe};
}

SpareRuntime::SpareRuntime(const Parts& parts, Events events) : parts_(parts), events_(std::move(events)) {}

MemberLinks::Options SpareRuntime::Connect(MemberLinks::Options options) {
  options.describe = [this, describe = std::move(options.describe)] {
    SpareReport report = describe();
    report.has_former_data = has_former_data_.load();
    const MutexLock lock(mutex_);
    report.peer_urls = peer_urls_;
    return report;
  };
  options.on_answer = [this](const SpareAnswer& answer) { parts_.loop.Post([this, answer] { OnAnswer(answer); }); };
  options.mutants = parts_.mutants;
  return options;
}

void SpareRuntime::Start(MemberLinks& links, MemberLinks::Options options, std::vector<PeerUrl> listen) {
  links_ = &links;
  parts_.lifetime.SetRole(
      {.node_id = file_.node_id, .is_spare = true, .last = [this] { return LastKnowledge{CurrentFile()}; }});
  FindOwnUrls(options.members);
  links.Start(Connect(std::move(options)));
  absl::StatusOr<std::unique_ptr<SparePort>> port =
      SparePort::Open(settings_, parts_.storage, std::move(listen), links, parts_.metrics);
  LOG_IF(WARNING, !port.ok()) << "this spare cannot tell returning members of a later history: " << port.status();
  if (port.ok()) port_ = *std::move(port);
  announcements_.Open(settings_, *parts_.storage.host);
  parts_.loop.PostAfter(kAskAfter * settings_.election_timeout, [this] { Watch(); });
}

void SpareRuntime::Stop() {
  is_ending_.store(true);
  port_ = nullptr;
}

void SpareRuntime::OnAnswer(const SpareAnswer& answer) {
  const AnswerSteps steps = OnSpareAnswer(answer);
  if (is_ending_.load() || !steps.serves) return;
  if (!std::exchange(has_served_, true)) {
    LOG(INFO) << "ready to serve client requests" << Field("role", "spare")
              << Field("member-id", Hexadecimal(file_.node_id)) << Field("cluster-id", Hexadecimal(file_.cluster_id));
    events_.on_serving();
  }
  if (steps.asks_for_role) return AskCluster();
  Remember(answer.members);
  if (!steps.deletes_former_data || !has_former_data_.exchange(false)) return;
  const absl::Status deleted = DeleteReplacedData(files_, settings_, DeleteWhen::kAlways, answer.terms);
  LOG_IF(WARNING, !deleted.ok()) << "cannot delete the former data of this spare: " << deleted;
}

void SpareRuntime::Watch() {
  if (is_ending_.load()) return;
  parts_.loop.PostAfter(kAskAfter * settings_.election_timeout, [this] { Watch(); });
  if (!has_served_) events_.on_waiting_for_quorum();
  const std::shared_ptr<const SpareAnswer> answer = links_->answer();
  FindOwnUrls(links_->members());
  const Announcements::Hosts announced = announcements_.Receive(file_.peers);
  if (answer != nullptr && answer->serves) return;
  if (!announced.empty()) TryAddresses(announced);
  if (parts_.loop.Now() >= ask_at_) AskCluster();
}

// The default route may lead through a card that the members cannot reach.
void SpareRuntime::FindOwnUrls(const std::vector<ListedMember>& members) {
  std::vector<std::string> hosts;
  for (const ListedMember& member : members) {
    for (const PeerUrl& url : ParsePeerUrls(member.peer_urls)) hosts.push_back(url.address.host);
  }
  std::vector<std::string> urls = PeerUrlsAt(settings_, OfferedAddress(settings_, *parts_.storage.host, hosts));
  const MutexLock lock(mutex_);
  peer_urls_ = std::move(urls);
}

// The addresses in the member file stay, so a wrong announcement loses nothing. A member that serves then names the right ones.
void SpareRuntime::TryAddresses(const Announcements::Hosts& hosts) {
  std::vector<ListedMember> members = links_->members();
  for (ListedMember& member : members) {
    if (!hosts.contains(member.id)) continue;
    member.peer_urls.clear();
    for (const std::string& host : hosts.at(member.id))
      std::ranges::copy(PeerUrlsAt(settings_, host), std::back_inserter(member.peer_urls));
    for (const std::string& url : std::ranges::find(file_.peers, member.id, &api::Member::id)->peer_urls) {
      if (std::ranges::count(member.peer_urls, url) == 0) member.peer_urls.push_back(url);
    }
  }
  links_->SetMembers(std::move(members));
}

// Unlike the answer to a report, this one is never out of date.
void SpareRuntime::AskCluster() {
  if (std::exchange(is_asking_, true)) return;
  join_client_.AskEachPeer(CurrentFile(), "", [this](const absl::StatusOr<JoinAnswer>& answer) { OnRole(answer); });
}

void SpareRuntime::OnRole(const absl::StatusOr<JoinAnswer>& answer) {
  is_asking_ = false;
  ask_at_ = parts_.loop.Now() + kAskAgainAfter * settings_.election_timeout;
  const SpareRole role = is_ending_.load() ? SpareRole::kUnknown : RoleIn(answer);
  if (role == SpareRole::kUnknown) return;
  if (role == SpareRole::kSpare) {
    file_.node_id = answer->member_id;
    return links_->SetMembers(ToListed(answer->members));
  }
  const Ending ending = parts_.lifetime.Report(role == SpareRole::kCalled ? Event(Called()) : Event(Removed()));
  if (ending.kind != Ending::Kind::kGoOn) is_ending_.store(true);
}

MemberFile SpareRuntime::CurrentFile() const {
  MemberFile file = file_;
  file.peers = ToPeers(links_->members());
  file.history = links_->history();
  return file;
}

void SpareRuntime::Remember(const std::vector<ListedMember>& members) {
  std::vector<api::Member> peers = ToPeers(members);
  KnownHistory history = links_->history();
  if (peers == file_.peers && history == file_.history && parts_.loop.Now() < write_file_at_) return;
  file_.history = std::move(history);
  file_.peers = std::move(peers);
  write_file_at_ = parts_.loop.Now() + kWriteFileAgain;
  const absl::Status written = WriteMemberFile(files_, settings_, file_);
  LOG_IF(WARNING, !written.ok())
      << "cannot write the member file, without which this spare may not find its cluster after a restart: " << written;
}

}  // namespace regent::server
