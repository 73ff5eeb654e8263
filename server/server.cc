#include "server/server.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <future>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "api/service/services.h"
#include "glog/logging.h"
#include "server/addresses.h"
#include "server/auth/logins.h"
#include "server/config/healing_defaults.h"
#include "server/config/version.h"
#include "server/control/control_endpoints.h"
#include "server/control/control_socket.h"
#include "server/control/describe.h"
#include "server/control/status_metrics.h"
#include "server/control/waiting_page.h"
#include "server/failed_assertions.h"
#include "server/fixed_metrics.h"
#include "server/forwarding_at_first.h"
#include "server/front/front.h"
#include "server/net/socket.h"
#include "server/node/directory_backups.h"
#include "server/node/node.h"
#include "server/part_options.h"
#include "server/peer/incarnations.h"
#include "server/peer/peer_urls.h"
#include "server/peer_network.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/runtime/metrics.h"
#include "server/runtime/metrics_process.h"
#include "server/runtime/mutex.h"
#include "server/runtime/pool.h"
#include "server/runtime/thread_loop.h"
#include "server/spare/entrance.h"
#include "server/spare_server.h"
#include "server/start/joining_node.h"
#include "server/start/node_storage.h"
#include "server/start/repair.h"
#include "storage/disk/posix_files.h"
#include "storage/disk/sync_ancestors.h"

namespace regent::server {
namespace {

constexpr int kBackgroundThreads = 2;
constexpr int kBackgroundNiceness = 5;  // about a third of the CPU time when all other threads are busy
constexpr int kCallThreads = 2 + WaitingReads::kAtOnceMax;  // for calls over HTTP/1.1, and for large reads
constexpr int kPasswordThreads = 2;
constexpr int kPasswordNiceness = 10;
constexpr std::chrono::seconds kRemovedDelay{1};         // as in etcd
constexpr std::chrono::milliseconds kRestartDelay{200};  // lets the answer to the command reach its client
constexpr uint64_t kLinksOfBackups = UINT64_MAX;         // a number that no snapshot gets
constexpr std::chrono::seconds kBackupPatience{5};       // for the disk call that a backup has begun

// Randomness enters the process here.
uint64_t DrawSeed() {
  std::random_device device;
  return uint64_t{device()} << 32 | device();
}

// The disk failed or broke a guarantee. Everything acknowledged is on the disk; continuing would be a guess.
void EndProcess(const std::string& why) {
  LOG(ERROR) << "fatal error, the process ends" << Field("error", why);
  _exit(EXIT_FAILURE);
}

class ComposedServer final : public Server {
 public:
  ~ComposedServer() override = default;
  absl::Status Open(const Settings& settings, Events events);
  bool Stop() override;

 private:
  absl::Status OpenStorage(const Settings& settings, int64_t quota_bytes, const BoundAddresses& addresses);
  absl::Status OpenNode(const Settings& settings, int64_t quota_bytes, std::vector<PeerUrl> peer_addresses);
  absl::Status OpenFront(const Settings& settings, BoundAddresses addresses);
  absl::Status OpenSpare(const Settings& settings, BoundAddresses addresses);
  void OpenBudgets(const Settings& settings);
  void OpenEntrance(const Settings& settings);
  void OpenLogins(LoginOptions options);
  void OpenBackups(const Settings& settings);
  void OpenControlSocket(const Settings& settings);
  void StartNetwork();
  void ServeAlone();
  void ServeClients();
  void BeginServing();
  void OnRemoved();
  void OnDamage(const Settings& settings, Damage damage, const std::string& what);
  void Recover(absl::AnyInvocable<void(absl::Status)> done);
  void AwaitPermission();

  // In the order of their creation; destroyed in reverse.
  Metrics metrics_;
  std::shared_ptr<ResponseMemory> response_memory_;
  std::shared_ptr<RequestMemory> request_memory_;
  std::unique_ptr<NodeStorage> storage_;
  std::unique_ptr<ControlSocket> control_socket_;  // null: it could not be opened
  std::unique_ptr<ThreadLoop> raft_loop_;
  std::unique_ptr<ThreadLoop> log_loop_;
  std::unique_ptr<ThreadLoop> apply_loop_;
  std::unique_ptr<ThreadLoop> watch_loop_;
  std::unique_ptr<Pool> background_;
  std::unique_ptr<Pool> calls_;
  std::unique_ptr<Pool> passwords_;
  std::unique_ptr<PeerNetwork> network_;
  std::unique_ptr<Node> node_;
  bool node_started_ = false;
  std::unique_ptr<Logins> logins_;
  std::unique_ptr<DirectoryBackups> backups_;  // null: without --backup-dir
  std::unique_ptr<CertificateWatch> certificates_;
  std::unique_ptr<ControlEndpoints> control_;
  std::unique_ptr<StatusMetrics> status_metrics_;
  std::unique_ptr<api::Services> services_;
  std::unique_ptr<Entrance> entrance_;
  std::unique_ptr<ForwardingAtFirst> forwarding_;  // null: this node was no spare
  std::unique_ptr<Front> front_;
  std::unique_ptr<SpareServer> spare_;  // instead of everything from the loops on
  Events events_;
  bool removed_ = false;  // owned by the apply loop
  Mutex stop_mutex_;      // Stop may be called while the node becomes ready
  bool stopped_ ABSL_GUARDED_BY(stop_mutex_) = false;
  bool serves_clients_ ABSL_GUARDED_BY(stop_mutex_) = false;
  bool has_network_ ABSL_GUARDED_BY(stop_mutex_) = false;
};

absl::Status ComposedServer::Open(const Settings& settings, Events events) {
  events_ = std::move(events);
  OpenBudgets(settings);
  LOG(INFO) << "starting regent" << Field("version", kRegentVersion) << Field("etcd-version", api::kServerVersion)
            << Field("name", settings.name) << Field("data-dir", DataDirectory(settings));
  storage::PosixFiles files;
  REGENT_RETURN_IF_ERROR(CheckJoinTarget(settings, files));
  REGENT_ASSIGN_OR_RETURN(LoginOptions login_options, LoginOptions::From(settings));
  REGENT_ASSIGN_OR_RETURN(BoundAddresses addresses, BindAddresses(settings));
  const int64_t quota_bytes = QuotaBytes(settings);
  REGENT_RETURN_IF_ERROR(OpenStorage(settings, quota_bytes, addresses));
  PublishVersions(settings, metrics_);
  if (storage_->is_spare) return OpenSpare(settings, std::move(addresses));
  REGENT_RETURN_IF_ERROR(OpenNode(settings, quota_bytes, std::move(addresses.peers)));
  OpenLogins(std::move(login_options));
  const absl::Status front = OpenFront(settings, std::move(addresses));
  if (!front.ok()) {
    Stop();
    return front;
  }
  node_started_ = true;
  // Before any member can connect, and before the loop runs that reports changes of the members.
  network_->Attach(*node_, storage_->state_machine->Members());
  const bool starts_alone = node_->StartsAlone();
  node_->Start([this] { BeginServing(); });
  if (control_socket_ != nullptr) {
    control_socket_->Serve(
        [this](const HttpRequest& request, HttpDone done) { control_->Handle(request, std::move(done)); });
  }
  front_->ServeMetrics();
  if (forwarding_ != nullptr) ServeClients();
  if (!starts_alone) StartNetwork();
  return absl::OkStatus();
}

// Messages from other members must find a running node. If no other member votes, the network starts after the log is applied:
// until then, the store may list members that `regent recover` gave up. This one has a later term and would disturb them.
void ComposedServer::StartNetwork() {
  if (const MutexLock lock(stop_mutex_); stopped_ || std::exchange(has_network_, true)) return;
  network_->Start({.on_removed =
                       [this] {
                         node_->OnRemoved();
                         apply_loop_->Post([this] { OnRemoved(); });
                       },
                   .on_fatal = EndProcess,
                   .on_restart = [this] { events_.on_restart(); },
                   .on_http2 = std::bind_front(&Entrance::Add, entrance_.get())});
}

void ComposedServer::ServeClients() {
  const MutexLock lock(stop_mutex_);
  if (!std::exchange(serves_clients_, true)) front_->ServeClients();
}

// On the raft loop, after some time without a quorum. Until then, clients that have connected wait.
void ComposedServer::ServeAlone() {
  const MutexLock lock(stop_mutex_);
  if (forwarding_ != nullptr) events_.on_waiting_for_quorum();
  if (stopped_ || std::exchange(serves_clients_, true)) return;
  front_->ServeClients();
  LOG(WARNING) << "this member has no quorum yet: it answers status and serializable reads, all other requests wait";
  events_.on_waiting_for_quorum();
}

// On the apply loop.
void ComposedServer::BeginServing() {
  raft_loop_->Post([this] { StartNetwork(); });  // behind the task that tells the network who the members are
  raft_loop_->Post([this] { network_->UpdateMemberFile(); });
  const MutexLock lock(stop_mutex_);
  if (stopped_) return;
  services_->CatchUp();
  if (forwarding_ != nullptr) forwarding_->End(*background_);
  if (!std::exchange(serves_clients_, true)) front_->ServeClients();
  if (backups_ != nullptr) backups_->Start();
  LOG(INFO) << "ready to serve client requests" << Field("member-id", Hexadecimal(storage_->facts.identity.node_id))
            << Field("cluster-id", Hexadecimal(storage_->facts.identity.cluster_id));
  events_.on_serving(LocalClientUrls(front_->client_addresses()));
}

// On the apply loop. The delay lets the answer to the removal reach its client, perhaps through this member.
void ComposedServer::OnRemoved() {
  if (std::exchange(removed_, true)) return;
  LOG(WARNING)
      << "the member has been permanently removed from the cluster, and this process ends. To add this machine "
         "again, run regent join, or start with an empty data directory";
  std::vector<std::string> keys;
  for (const api::Member& member : storage_->state_machine->Members()) {
    if (!member.key.empty()) keys.push_back(member.key);
  }
  network_->OnRemoved();
  const absl::Status recorded = storage_->folder->RecordRemoval(keys);
  LOG_IF(WARNING, !recorded.ok()) << "regent join will not recognise the data of the removed member"
                                  << Field("error", std::string(recorded.message()));
  apply_loop_->PostAfter(kRemovedDelay, [this] { events_.on_removed(); });
}

// For `regent recover`: the next process carries out the request.
void ComposedServer::Recover(absl::AnyInvocable<void(absl::Status)> done) {
  node_->control().ReadStatus([this, done = std::move(done)](const ClusterStatus& status) mutable {
    const auto voters = static_cast<size_t>(
        std::ranges::count_if(Voters(status), [](const MemberStatus* voter) { return Responds(*voter); }));
    apply_loop_->Post([this, voters, done = std::move(done)]() mutable {
      const absl::Status requested = storage_->folder->RequestRecovery(static_cast<int64_t>(UnixSeconds()), voters);
      if (requested.ok()) apply_loop_->PostAfter(kRestartDelay, [this] { events_.on_restart(); });
      done(requested);
    });
  });
}

// On the raft loop. The next start finds a damaged log by itself.
void ComposedServer::OnDamage(const Settings& settings, Damage damage, const std::string& what) {
  if (damage == Damage::kUniqueData) {
    RecordForRepair(settings, DamageRecord::Kind::kUnique, what);
    return EndProcess(what);
  }
  if (damage == Damage::kStore) RecordForRepair(settings, DamageRecord::Kind::kSuspect, what);
  events_.on_restart();
}

absl::Status ComposedServer::OpenStorage(const Settings& settings, int64_t quota_bytes,
                                         const BoundAddresses& addresses) {
  WatchAssertions(std::bind_front(RecordForRepair, settings, DamageRecord::Kind::kSuspect));
  StorageParts parts = MakeStorageParts(settings, quota_bytes);
  parts.state_machine.result_bytes_max = response_memory_->response_bytes_max();
  parts.peer_addresses = addresses.peers;
  std::optional<WaitingPage> page;
  parts.pause = [&](std::chrono::milliseconds time, const std::string& why) {
    if (!page.has_value() && settings.self_healing) page.emplace(addresses.metrics, metrics_);
    if (page.has_value()) page->SetObstacle(why);
    if (control_socket_ != nullptr) control_socket_->SetObstacle(why);
    return events_.pause(time, why);
  };
  parts.on_locked = [this, &settings] { OpenControlSocket(settings); };
  REGENT_ASSIGN_OR_RETURN(storage_, OpenNodeStorage(settings, std::move(parts), DrawSeed(), metrics_));
  storage::SyncAncestors(*storage_->files, storage_->folder->wal_path());
  storage::SyncAncestors(*storage_->files, PeerFixtures(settings));
  return absl::OkStatus();
}

absl::Status ComposedServer::OpenNode(const Settings& settings, int64_t quota_bytes,
                                      std::vector<PeerUrl> peer_addresses) {
  raft_loop_ = std::make_unique<ThreadLoop>(ThreadLoop::Options{.name = "raft", .any_thread_helps = true});
  log_loop_ =
      std::make_unique<ThreadLoop>(ThreadLoop::Options{.name = "log", .spin_max = std::chrono::microseconds(120)});
  apply_loop_ = std::make_unique<ThreadLoop>(ThreadLoop::Options{.name = "apply", .helper = log_loop_.get()});
  watch_loop_ = std::make_unique<ThreadLoop>(ThreadLoop::Options{.name = "watch"});
  background_ = std::make_unique<Pool>("background", kBackgroundThreads, kBackgroundNiceness);
  calls_ = std::make_unique<Pool>("calls", kCallThreads);
  REGENT_ASSIGN_OR_RETURN(network_, PeerNetwork::Open(settings, *storage_, std::move(peer_addresses), DrawSeed(),
                                                      {.raft = *raft_loop_, .background = *background_}, metrics_));
  const NodeSeams seams{.raft_loop = *raft_loop_,
                        .log_loop = *log_loop_,
                        .apply_loop = *apply_loop_,
                        .watch_loop = *watch_loop_,
                        .background = *background_,
                        .log = *storage_->log,
                        .state_machine = *storage_->state_machine,
                        .transport = network_->transport(),
                        .seed = DrawSeed(),
                        .metrics = metrics_,
                        .reserve = storage_->reserve.get(),
                        .snapshots = storage_->snapshots.get(),
                        .calls = calls_.get()};
  NodeOptions options = MakeNodeOptions(settings, quota_bytes, *storage_);
  options.response_memory = response_memory_;
  options.on_fatal = EndProcess;
  if (RepairsItself(settings)) options.on_damage = std::bind_front(&ComposedServer::OnDamage, this, settings);
  options.can_be_repaired = [this, settings] {
    return !ReadMemberFile(*storage_->files, settings).value_or(std::nullopt).value_or(MemberFile()).peers.empty();
  };
  options.makes_backups = !settings.backup_dir.empty();
  options.on_leader_lost = [this] { services_->LeaderLost(); };
  options.on_waiting_for_quorum = [this] { ServeAlone(); };
  options.joining = storage_->joining;
  options.key = network_->key();
  options.current_peer_urls = [this] { return network_->CurrentPeerUrls(); };
  options.on_logins = [this](const std::vector<api::Login>& logins) {
    if (services_->has_caught_up()) logins_->OnApplied(logins);  // earlier logins may have expired long ago
  };
  options.on_removed = [this] { OnRemoved(); };
  if (RepairsItself(settings))
    options.on_spare = [this] {
      raft_loop_->Post([this] {
        StartNetwork();
        network_->BecomeSpare();
      });
    };
  options.on_left_behind = [this](raft::NodeId by) { network_->Return(by); };
  options.on_forgot = [id = options.member_id] { EndProcess(ForgotText(id)); };
  options.on_members = [this](const std::vector<api::Member>& members) { network_->SetMembers(members); };
  REGENT_ASSIGN_OR_RETURN(node_, Node::Open(seams, std::move(options), storage_->recovered));
  return absl::OkStatus();
}

absl::Status ComposedServer::OpenSpare(const Settings& settings, BoundAddresses addresses) {
  spare_ = std::make_unique<SpareServer>(
      settings, *storage_,
      SpareServer::Events{events_.on_serving, events_.on_waiting_for_quorum, events_.on_removed, events_.on_restart},
      metrics_);
  const absl::Status opened = spare_->Open(std::move(addresses), response_memory_, request_memory_, DrawSeed());
  if (!opened.ok()) Stop();
  if (opened.ok() && control_socket_ != nullptr) {
    control_socket_->Serve([this](const HttpRequest& request, HttpDone done) {
      spare_->HandleControl(request, /*only_reads=*/false, std::move(done));
    });
  }
  return opened;
}

void ComposedServer::OpenBudgets(const Settings& settings) {
  response_memory_ = std::make_shared<ResponseMemory>(ResponseMemoryBytes(settings, PlanMemory(settings)));
  request_memory_ = std::make_shared<RequestMemory>(RequestMemoryBytes(settings, PlanMemory(settings)));
  ShowBudgets(request_memory_, response_memory_, metrics_);
}

void ComposedServer::OpenEntrance(const Settings& settings) {
  const auto control = [this](std::string_view key, ControlCall call, HttpDone done) {
    call.request.headers.emplace_back(kAskedNode, Hexadecimal(node_->directory().OwnerOf(key)));
    call.only_reads ? control_->HandleRead(call.request, std::move(done))
                    : control_->Handle(call.request, std::move(done));
  };
  Entrance::Parts parts{.engine = MakeEngineOptions(settings, services_->Methods()),
                        .health = *node_,
                        .admits = [this](std::string_view key) { return node_->directory().OwnerOf(key) != 0; },
                        .on_report = std::bind_front(&Node::OnSpareReport, node_.get()),
                        .on_control = control};
  parts.engine.response_memory = response_memory_;
  parts.engine.request_memory = request_memory_;
  entrance_ = std::make_unique<Entrance>(std::move(parts), metrics_);
}

void ComposedServer::OpenLogins(LoginOptions options) {
  passwords_ = std::make_unique<Pool>("passwords", kPasswordThreads, kPasswordNiceness);
  logins_ = std::make_unique<Logins>(
      std::move(options), Logins::Environment{.backend = *node_, .hashing = *passwords_, .unix_seconds = UnixSeconds});
}

void ComposedServer::OpenBackups(const Settings& settings) {
  if (settings.backup_dir.empty()) return;
  DirectoryBackups::Options options{.directory = settings.backup_dir,
                                    .member_name = settings.name,
                                    .links = storage_->snapshots->OutgoingFolder(kLinksOfBackups),
                                    .interval = settings.backup_interval,
                                    .keep = settings.backup_keep,
                                    .cluster_id = storage_->facts.identity.cluster_id,
                                    .incarnation = storage_->facts.incarnation,
                                    .unix_seconds = UnixSeconds,
                                    .alarms = [this] { return node_->directory().alarms(); }};
  options.is_admitted = [this] { return node_->directory().standing() != Directory::Standing::kBeforeAdmission; };
  backups_ =
      std::make_unique<DirectoryBackups>(std::move(options), *storage_->files, *storage_->state_machine, metrics_);
}

absl::Status ComposedServer::OpenFront(const Settings& settings, BoundAddresses addresses) {
  api::ServiceOptions service_options;
  service_options.max_request_bytes = settings.max_request_bytes;
  service_options.max_txn_ops = settings.max_txn_ops;
  service_options.request_timeout = api::kRequestTimeoutBase + 2 * settings.election_timeout;
  service_options.now = SteadyNow;
  service_options.credentials = logins_.get();
  service_options.is_peer_url = [](const std::string& text) { return ParseUrl(text).ok(); };
  services_ = std::make_unique<api::Services>(*node_, service_options);
  OpenBackups(settings);
  certificates_ = std::make_unique<CertificateWatch>(settings, *background_, UnixSeconds, metrics_);
  control_ = std::make_unique<ControlEndpoints>(
      node_->control(), *calls_, UnixSeconds, [this](auto done) { Recover(std::move(done)); }, backups_.get(),
      certificates_.get());
  status_metrics_ = std::make_unique<StatusMetrics>(node_->control(), metrics_);
  metrics_.registry.BeforeScrape([this] { node_->RefreshMetrics(); });
  CollectProcessMetrics(metrics_);
  OpenEntrance(settings);
  if (storage_->was_spare && storage_->member_file.has_value()) {
    REGENT_ASSIGN_OR_RETURN(Forwarder::Options options,
                            MakeForwarderOptions(settings, *storage_->member_file, DrawSeed()));
    options.response_memory = response_memory_;
    forwarding_ = std::make_unique<ForwardingAtFirst>(std::move(options));
  }
  Front::Parts parts{.methods = forwarding_ != nullptr ? forwarding_->Wrap(services_->Methods()) : services_->Methods(),
                     .health = *node_,
                     .calls = *calls_,
                     .client_addresses = std::move(addresses.clients),
                     .metrics_addresses = std::move(addresses.metrics),
                     .response_memory = response_memory_,
                     .request_memory = request_memory_};
  parts.status = [this](const HttpRequest& request, HttpDone done) { control_->HandleRead(request, std::move(done)); };
  // Writing the page takes milliseconds, which the raft loop must not wait for.
  parts.refresh_metrics = [this](absl::AnyInvocable<void()> done) {
    status_metrics_->Refresh([this, done = std::move(done)]() mutable { calls_->Post(std::move(done)); });
  };
  REGENT_ASSIGN_OR_RETURN(front_, Front::Open(settings, std::move(parts), metrics_));
  PublishMember(*storage_, metrics_);
  return absl::OkStatus();
}

// The server also works without the socket, for example on a file system that has none.
void ComposedServer::OpenControlSocket(const Settings& settings) {
  if (control_socket_ != nullptr) return;  // the lock is taken again after data was moved aside
  // Programs that copy the data directory fail at a socket that an earlier process has left.
  const std::string former = ClientSocketPath({.data_dir = DataDirectory(settings)});
  const bool is_used =
      std::ranges::find(settings.listen_client_urls, former, &Url::host) != settings.listen_client_urls.end();
  if (!settings.client_socket.empty() && !is_used) unlink(former.c_str());
  absl::StatusOr<std::unique_ptr<ControlSocket>> opened =
      ControlSocket::Open(DataDirectory(settings), metrics_, settings.control_socket);
  if (opened.ok()) control_socket_ = *std::move(opened);
  LOG_IF(WARNING, !opened.ok()) << "regent status and other commands cannot reach this server"
                                << Field("error", std::string(opened.status().message()));
}

// Clients are served in the meantime.
void ComposedServer::AwaitPermission() {
  const auto permitted = std::make_shared<OwnedFd>(eventfd(0, EFD_CLOEXEC));
  if (permitted->get() < 0) return;  // too many descriptors: it stops without permission
  node_->AwaitPermission([permitted] { eventfd_write(permitted->get(), 1); });
  events_.await(permitted->get());
}

// Stops accepting connections. Then drains the node, which ends every stream and fails the remaining requests. Then
// lets the answers go out, and ends the loops in the direction of the data.
bool ComposedServer::Stop() {
  if (node_started_) AwaitPermission();
  {
    const MutexLock lock(stop_mutex_);
    stopped_ = true;
  }
  if (front_ != nullptr) front_->StopAccepting();
  if (control_socket_ != nullptr) control_socket_->Stop();
  if (spare_ != nullptr) spare_->Stop();
  if (node_started_ && services_->WithdrawContenders().wait_for(api::kRequestTimeoutBase) != std::future_status::ready)
    LOG(WARNING) << "cannot remove the keys of waiting Lock and Campaign calls: they stay until their leases expire";
  if (entrance_ != nullptr) entrance_->Shutdown();
  if (forwarding_ != nullptr) forwarding_->Stop();
  if (logins_ != nullptr) logins_->Stop();
  if (node_started_) {
    std::promise<void> stopped;
    node_->Stop([&stopped] { stopped.set_value(); });
    stopped.get_future().wait();
  }
  if (network_ != nullptr) network_->Stop();
  if (front_ != nullptr) front_->Shutdown();
  for (const auto& loop : {&raft_loop_, &log_loop_, &apply_loop_, &watch_loop_}) {
    if (*loop != nullptr) (*loop)->Stop();
  }
  const bool is_complete = backups_ == nullptr || backups_->Stop(kBackupPatience);
  LOG_IF(WARNING, !is_complete) << "the disk of --backup-dir does not respond: stopping without waiting for it";
  for (const auto& pool : {&passwords_, &calls_, &background_}) {
    if (*pool != nullptr) (*pool)->Stop();
  }
  return is_complete;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const Settings& settings, Events events) {
  auto server = std::make_unique<ComposedServer>();
  REGENT_RETURN_IF_ERROR(server->Open(settings, std::move(events)));
  return server;
}

}  // namespace regent::server
