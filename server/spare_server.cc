#include "server/spare_server.h"

#include <algorithm>
#include <fstream>
#include <future>
#include <sstream>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/config/version.h"
#include "server/control/control_endpoints.h"
#include "server/net/own_address.h"
#include "server/part_options.h"
#include "server/peer/address_rules.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/runtime/metrics_process.h"
#include "server/spare/spare_wire.h"
#include "server/start/joining_node.h"
#include "server/start/repair.h"

namespace regent::server {
namespace {

constexpr Duration kWriteFileAgain = std::chrono::minutes(1);
constexpr int kAskAfter = 2, kAskAgainAfter = 10;  // election timeouts without an answer to a report

std::vector<ListedMember> ToListed(const std::vector<api::Member>& members) {
  std::vector<ListedMember> listed;
  for (const api::Member& member : members) {
    if (!member.key.empty())
      listed.push_back({.id = member.id, .name = member.name, .key = member.key, .peer_urls = member.peer_urls});
  }
  return listed;
}

std::vector<api::Member> ToPeers(const std::vector<ListedMember>& members) {
  std::vector<api::Member> peers;
  peers.reserve(members.size());
  for (const ListedMember& member : members)
    peers.push_back({.id = member.id, .peer_urls = member.peer_urls, .key = member.key});
  return peers;
}

}  // namespace

absl::StatusOr<Forwarder::Options> MakeForwarderOptions(const Settings& settings, const MemberFile& file,
                                                        uint64_t process) {
  const std::string path = SelfCertificatePath(PeerFixtures(settings));
  std::ostringstream certificate;
  if (!(certificate << std::ifstream(path).rdbuf()))
    return absl::FailedPreconditionError("cannot read the certificate " + path);
  const auto describe = [settings, process, measure = MakeCapacityMeter()] {
    const JoinRequest own = MakeJoinRequest(settings);
    const absl::StatusOr<std::string> address =
        settings.advertises_own_address ? OwnAddress() : absl::NotFoundError("");
    SpareReport report{.process = process,
                       .version = std::string(kRegentVersion),
                       .zone = settings.zone,
                       .peer_urls = address.ok() ? PeerUrlsAt(settings, *address) : own.peer_urls,
                       .capacity = measure()};
    report.capacity.disk_bytes = own.free_bytes;
    report.has_backup_dir = !settings.backup_dir.empty();
    return report;
  };
  return Forwarder::Options{.self = file.node_id,
                            .certificate = certificate.str(),
                            .private_key = file.private_key,
                            .members = ToListed(file.peers),
                            .history = file.history,
                            .election_timeout = settings.election_timeout,
                            .request_timeout = api::kRequestTimeoutBase + 2 * settings.election_timeout,
                            .describe = describe};
}

SpareServer::SpareServer(const Settings& settings, const NodeStorage& storage, Events events, Metrics& metrics)
    : settings_(settings),
      files_(*storage.files),
      events_(std::move(events)),
      metrics_(metrics),
      certificates_(settings, calls_, UnixSeconds, metrics),
      file_(*storage.member_file) {}

absl::Status SpareServer::Open(BoundAddresses addresses, std::shared_ptr<ResponseMemory> response_memory,
                               std::shared_ptr<RequestMemory> request_memory, uint64_t seed) {
  REGENT_ASSIGN_OR_RETURN(Forwarder::Options options, MakeForwarderOptions(settings_, file_, seed));
  options.describe = describe_ = [this, describe = options.describe] {
    SpareReport report = describe();
    report.has_former_data = has_former_data_.load();
    return report;
  };
  options.response_memory = response_memory;
  options.on_answer = [this](const SpareAnswer& answer) { keeper_.Post([this, answer] { OnAnswer(answer); }); };
  // The keeper's tasks wait until this function has returned.
  std::promise<void> opened;
  keeper_.Post([done = opened.get_future()] { done.wait(); });
  forwarder_ = std::make_unique<Forwarder>(std::move(options));
  absl::StatusOr<std::unique_ptr<SpareWitness>> witness =
      SpareWitness::Open(settings_, file_, std::move(addresses.peers), *forwarder_, metrics_);
  LOG_IF(WARNING, !witness.ok()) << "this spare cannot tell returning members of a later history: " << witness.status();
  if (witness.ok()) witness_ = *std::move(witness);
  metrics_.regent_spare.Set(1);
  metrics_.registry.BeforeScrape([this] { RefreshMetrics(); });
  CollectProcessMetrics(metrics_);
  Front::Parts parts{.methods = forwarder_->Methods(),
                     .health = *this,
                     .calls = calls_,
                     .client_addresses = std::move(addresses.clients),
                     .metrics_addresses = std::move(addresses.metrics),
                     .response_memory = std::move(response_memory),
                     .request_memory = std::move(request_memory),
                     .status = [this](const HttpRequest& request, HttpDone done) {
                       HandleControl(request, /*only_reads=*/true, std::move(done));
                     }};
  absl::StatusOr<std::unique_ptr<Front>> front = Front::Open(settings_, std::move(parts), metrics_);
  is_ending_.store(!front.ok());
  REGENT_RETURN_IF_ERROR(front.status());
  front_ = *std::move(front);
  front_->ServeMetrics();
  front_->ServeClients();
  keeper_.PostAfter(kAskAfter * settings_.election_timeout, [this] { Watch(); });
  return absl::OkStatus();
}

// Calls in progress get a moment to end, because the client cannot know the outcome of a write that is cut off.
void SpareServer::Stop() {
  is_ending_.store(true);
  if (front_ != nullptr) {
    front_->StopAccepting();
    forwarder_->EndStreams();
    front_->Shutdown();
  }
  witness_ = nullptr;
  if (forwarder_ != nullptr) forwarder_->Stop();
  keeper_.Stop();
  calls_.Stop();
}

void SpareServer::HandleControl(const HttpRequest& request, bool only_reads, HttpDone done) {
  if (request.path == "/recover" || request.path == "/backup") {
    return done(Answer({kExitNot, "this node is a spare, which has no data: run the command on a voter or a standby"}));
  }
  forwarder_->Ask(
      kControlPath, EncodeControlCall(request, only_reads), MonotonicTime::max(),
      [this, is_status = request.method != "POST",
       done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
        if (std::optional<HttpResponse> response = bytes.ok() ? DecodeControlResponse(*bytes) : std::nullopt)
          return done(*std::move(response));
        HttpResponse failure =
            Answer({is_status ? kExitNoQuorum : kExitNot,
                    forwarder_->answer() != nullptr
                        ? "this node is a spare, and the member that it has asked has failed: try again"
                        : "this node is a spare, and no member responds to it with the latest history that it has "
                          "seen: check the network, and run regent "
                          "status on a member. If all members have been replaced, run regent join"});
        failure.status = 503;
        done(std::move(failure));
      });
}

// ---- health and metrics --------------------------------------------------------------------------------------------

bool SpareServer::HasLeader() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_->answer();
  return answer != nullptr && answer->serves;
}

bool SpareServer::IsDowngraded() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_->answer();
  return answer != nullptr && answer->is_downgraded;
}

std::shared_ptr<const api::AuthState> SpareServer::auth() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_->answer();
  auto state = std::make_shared<api::AuthState>();
  state->enabled = answer != nullptr && answer->has_auth;
  return state;
}

void SpareServer::Range(api::RangeRequest, MonotonicTime deadline, api::Done<api::RangeResult> done) {
  forwarder_->Ask(kCheckPath, "", deadline, [done = std::move(done)](const absl::StatusOr<std::string>& read) mutable {
    read.ok() ? done(api::RangeResult()) : done(read.status());
  });
}

// The last answer may be an election timeout old, so it asks for a new one.
void SpareServer::Status(api::Done<api::StatusResult> done) {
  const std::shared_ptr<const SpareAnswer> last = forwarder_->answer();
  if (last == nullptr) return done(api::StatusResult());
  forwarder_->Ask(kReportPath, EncodeSpareReport(describe_()), SteadyNow() + settings_.election_timeout,
                  [last, done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
                    api::StatusResult status;
                    status.alarms = (bytes.ok() ? DecodeSpareAnswer(*bytes) : std::nullopt).value_or(*last).alarms;
                    done(std::move(status));
                  });
}

void SpareServer::RefreshMetrics() {
  const std::shared_ptr<const SpareAnswer> known = forwarder_->answer();
  const SpareAnswer answer = known != nullptr ? *known : SpareAnswer();
  metrics_.server_has_leader.Set(answer.serves ? 1 : 0);
  metrics_.regent_highly_available.Set(answer.serves && answer.failure_tolerance > 0 && answer.alarms.empty() ? 1 : 0);
  metrics_.regent_failure_tolerance.Set(static_cast<double>(answer.failure_tolerance));
  metrics_.regent_healing.Set(answer.healing ? 1 : 0);
}

// ---- on the keeper's thread ----------------------------------------------------------------------------------------

void SpareServer::OnAnswer(const SpareAnswer& answer) {
  if (is_ending_.load() || !answer.serves) return;
  if (!std::exchange(has_served_, true)) {
    LOG(INFO) << "ready to serve client requests" << Field("role", "spare")
              << Field("member-id", Hexadecimal(file_.node_id)) << Field("cluster-id", Hexadecimal(file_.cluster_id));
    events_.on_serving(LocalClientUrls(front_->client_addresses()));
  }
  // A member that is a moment behind may still list the standby that this node was.
  if (answer.is_member) return AskCluster();
  Remember(answer.members);
  if (answer.terms.empty() || !has_former_data_.exchange(false)) return;
  const absl::Status deleted = DeleteReplacedData(files_, settings_, DeleteWhen::kAlways, answer.terms);
  LOG_IF(WARNING, !deleted.ok()) << "cannot delete the former data of this spare: " << deleted;
}

void SpareServer::Watch() {
  if (is_ending_.load()) return;
  keeper_.PostAfter(kAskAfter * settings_.election_timeout, [this] { Watch(); });
  if (!has_served_) events_.on_waiting_for_quorum();
  if (HasLeader() || keeper_.Now() < ask_at_) return;
  AskCluster();
  ask_at_ = keeper_.Now() + kAskAgainAfter * settings_.election_timeout;
}

// Unlike the answer to a report, this one is never out of date.
void SpareServer::AskCluster() {
  MemberFile known = file_;
  known.peers = ToPeers(forwarder_->members());
  known.history = forwarder_->history();
  const absl::StatusOr<JoinAnswer> answer = AskEachPeer(settings_, known, "", [this] { return !is_ending_.load(); });
  if (answer.ok() && answer->is_spare) {
    file_.node_id = answer->member_id;
    return forwarder_->SetMembers(ToListed(answer->members));
  }
  if (answer.ok()) {
    file_.peers = known.peers;
    file_.history = known.history;
    return BecomeMember();
  }
  if (!absl::IsNotFound(answer.status()) || is_ending_.exchange(true)) return;
  LOG(WARNING) << "the spare has been permanently removed from the cluster, and this process ends. To add this machine "
                  "again, run regent join";
  events_.on_removed();
}

void SpareServer::Remember(const std::vector<ListedMember>& members) {
  std::vector<api::Member> peers = ToPeers(members);
  KnownHistory history = forwarder_->history();
  if (peers == file_.peers && history == file_.history && keeper_.Now() < write_file_at_) return;
  file_.history = std::move(history);
  file_.peers = std::move(peers);
  write_file_at_ = keeper_.Now() + kWriteFileAgain;
  const absl::Status written = WriteMemberFile(files_, settings_, file_);
  LOG_IF(WARNING, !written.ok())
      << "cannot write the member file, without which this spare may not find its cluster after a restart: " << written;
}

void SpareServer::BecomeMember() {
  MemberFile called = file_;
  called.role = MemberFile::Role::kCalled;
  if (const absl::Status written = CommitMemberFile(files_, settings_, called); !written.ok()) {
    LOG(ERROR) << "this spare cannot become a standby: " << written;
    return;
  }
  LOG(INFO) << "the cluster needs this spare as a standby";
  if (!is_ending_.exchange(true)) events_.on_restart();
}

}  // namespace regent::server
