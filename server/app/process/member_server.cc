#include "server/app/process/member_server.h"

#include <sys/eventfd.h>

#include <future>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/admin/control_endpoints.h"
#include "server/admin/listing_endpoints.h"
#include "server/admin/status_metrics.h"
#include "server/admin/witness_endpoints.h"
#include "server/app/member_calls.h"
#include "server/app/member_options.h"
#include "server/app/member_runtime.h"
#include "server/app/process/fixed_metrics.h"
#include "server/app/process/part_options.h"
#include "server/app/process/spare_server.h"
#include "server/app/spare_runtime.h"
#include "server/base/bucket/place_bytes.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/metrics_process.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/pool.h"
#include "server/base/runtime/thread_loop.h"
#include "server/features/backup/directory_backups.h"
#include "server/transport/forward/entrance.h"
#include "server/transport/front/client_tls.h"
#include "server/transport/front/front.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/backup/secrets.h"
#include "storage/engine/rocks_engine.h"

namespace regent::server {
namespace {

constexpr int kBackgroundThreads = 2;
constexpr int kClientJobThreads = 2;
constexpr int kBackgroundNiceness = 5;  // about a third of the CPU time when all other threads are busy
constexpr int kCallThreads = 2 + WaitingReads::kAtOnceMax;  // for calls over HTTP/1.1, and for large reads
constexpr int kPasswordNiceness = 10;
constexpr int kArchiveNiceness = 10;
constexpr int kUsageNiceness = 10;
constexpr int kUndoNiceness = 5;
constexpr uint64_t kLinksOfBackups = UINT64_MAX;   // a number that no snapshot gets
constexpr std::chrono::seconds kBackupTimeout{5};  // for the disk call that a backup or a command has begun

MoveOptions MakeMoveOptions(GrpcClient& client, Upstream& upstream) {
  const auto open = [&client](const std::string& text, const storage::MoveSource& source) {
    const Url url = ParseUrl(text).value();
    const GrpcClient::EtcdTls tls{source.authorities, source.certificate, source.key};
    const SocketAddress address{.is_unix = url.is_unix(), .host = url.host, .port = static_cast<uint16_t>(url.port)};
    return client.OpenEtcd(address, url.is_secure() ? &tls : nullptr);
  };
  return {.open_channel = open,
          .new_worker = [](const std::string& name) { return NewThreadWorker(name); },
          .upstream = &upstream};
}

absl::Status RemoveSecretsFromBackup(const std::string& checkpoint) {
  return storage::RemoveSecrets(checkpoint, storage::KeepHarmlessPart);
}

FeatureOptions MakeFeatureOptions(GrpcClient& client, Upstream& upstream, Loop& usage_loop) {
  const auto new_archive_loop = [](const std::string& name) {
    return std::make_unique<Pool>(name, 1, kArchiveNiceness);
  };
  return {.archive = {.open_bucket = OpenBucket, .new_loop = new_archive_loop},
          .undo = {.open_bucket = [](const BucketOptions& bucket) { return OpenBucketForReading(bucket); },
                   .new_worker = [] { return NewThreadWorker("undo", kUndoNiceness); }},
          .move = MakeMoveOptions(client, upstream),
          .usage_loop = &usage_loop,
          .remove_secrets = RemoveSecretsFromBackup,
          .shows_kubernetes = true};
}

class MemberServer final : public NodeServer {
 public:
  explicit MemberServer(Parts parts) : parts_(std::move(parts)) {}

  absl::Status Open(BoundAddresses addresses, int64_t quota_bytes, LoginOptions logins);
  void HandleControl(const HttpRequest& request, HttpDone done) override {
    routes_.Handle(Routes::Asker::kOperator, request, std::move(done));
  }
  bool Stop() override;

 private:
  absl::Status OpenRuntime(int64_t quota_bytes, std::vector<PeerUrl> peer_addresses);
  absl::Status OpenFront(BoundAddresses addresses);
  absl::Status OpenCalls();
  void OpenBackups();
  void AddRoutes();
  void RefreshMetrics(absl::AnyInvocable<void()> done);
  void ServeAlone();
  void ServeClients();
  void BeginServing();
  void AwaitPermission();
  void StopNode();
  bool StopThreads();
  Node& node() { return runtime_->node(); }
  FeatureList& features() { return runtime_->features().all(); }
  bool WasSpare() const { return MemberCalls::ForwardsAtFirst(storage_); }

  const Parts parts_;
  const Settings& settings_ = parts_.settings;
  NodeStorage& storage_ = parts_.storage;
  Metrics& metrics_ = parts_.metrics;
  // In the order of their creation; destroyed in reverse.
  ThreadLoop raft_loop_{{.name = "raft", .any_thread_helps = true}};
  ThreadLoop log_loop_{{.name = "log", .spin_max = std::chrono::microseconds(120)}};
  ThreadLoop apply_loop_{{.name = "apply", .helper = &log_loop_, .helps_only_briefly = parts_.threads.has_many_cpus()}};
  ThreadLoop watch_loop_{{.name = "watch"}};
  Pool background_{"background", kBackgroundThreads, kBackgroundNiceness};
  Pool safety_{"safety", 1};
  Pool client_jobs_{"jobs", kClientJobThreads, kBackgroundNiceness};
  Pool calls_{"calls", kCallThreads};
  Pool disk_reads_{"reads", parts_.threads.disk_reads};  // apart, so that a slow disk holds up no probe
  Pool passwords_{"passwords", parts_.threads.passwords, kPasswordNiceness};
  Pool usage_loop_{"usage", 1, kUsageNiceness};
  ThreadLoop forwarding_{{.name = "forwarding"}};  // the pools may wait for the disk
  Upstream upstream_{forwarding_, parts_.forwarding_limits};
  GrpcClient grpc_{parts_.response_memory};
  std::unique_ptr<MemberRuntime> runtime_;
  std::unique_ptr<Logins> logins_;
  std::unique_ptr<DirectoryBackups> backups_;  // null: without --backup-dir
  std::unique_ptr<CertificateWatch> certificates_;
  std::unique_ptr<ControlEndpoints> control_;
  std::unique_ptr<WitnessEndpoints> witness_endpoints_;
  std::unique_ptr<ListingEndpoints> listings_;
  std::unique_ptr<StatusMetrics> status_metrics_;
  Routes routes_;
  std::unique_ptr<MemberCalls> served_;
  std::unique_ptr<Entrance> entrance_;
  std::unique_ptr<Front> front_;
  Mutex stop_mutex_;  // Stop may be called while the node becomes ready
  bool stopped_ ABSL_GUARDED_BY(stop_mutex_) = false;
  bool serves_clients_ ABSL_GUARDED_BY(stop_mutex_) = false;
};

absl::Status MemberServer::Open(BoundAddresses addresses, int64_t quota_bytes, LoginOptions logins) {
  REGENT_RETURN_IF_ERROR(OpenRuntime(quota_bytes, std::move(addresses.peers)));
  logins_ = std::make_unique<Logins>(
      std::move(logins), Logins::Environment{.backend = node(), .hashing = passwords_, .unix_seconds = UnixSeconds});
  if (absl::Status opened = OpenFront(std::move(addresses)); !opened.ok()) {
    runtime_->StopNetwork();
    StopThreads();
    return opened;
  }
  runtime_->Start(
      {.on_ready = [this] { BeginServing(); }, .on_http2 = std::bind_front(&Entrance::Add, entrance_.get())});
  if (parts_.control_socket != nullptr) parts_.control_socket->Serve(routes_.HandlerFor(Routes::Asker::kOperator));
  front_->ServeMetrics();
  if (WasSpare()) ServeClients();
  return absl::OkStatus();
}

absl::Status MemberServer::OpenRuntime(int64_t quota_bytes, std::vector<PeerUrl> peer_addresses) {
  NodeOptions options = MakeNodeOptions(settings_, quota_bytes, storage_);
  FitToMachine(settings_, options);
  options.response_memory = parts_.response_memory;
  options.client_memory = options.watch.memory = parts_.client_memory;
  options.on_leader_lost = [this] { served_->services().LeaderLost(); };
  options.on_waiting_for_quorum = [this] { ServeAlone(); };
  options.on_slow_disk = [this](bool is_slow) { served_->OnSlowDisk(is_slow); };
  options.on_logins = [this](const std::vector<api::Login>& logins) {
    if (served_->services().has_caught_up()) logins_->OnApplied(logins);  // earlier logins may have expired long ago
  };
  options.witness.open_bucket = [](const std::string& access) {
    return OpenBucket({.place = DecodePlace(access).value_or(BucketPlace())});
  };
  options.witness.new_loop = [](const std::string& name) { return std::make_unique<Pool>(name, 1); };
  const MemberRuntime::Loops loops{raft_loop_, log_loop_,   apply_loop_,  watch_loop_, background_,
                                   calls_,     disk_reads_, client_jobs_, safety_};
  MemberRuntime::Parts parts{settings_, storage_, parts_.lifetime, loops, metrics_, parts_.seed};
  parts.features = MakeFeatureOptions(grpc_, upstream_, usage_loop_);
  parts.features.fleet = {.open_bucket = OpenBucket,
                          .new_loop = [] { return std::make_unique<Pool>("fleet", 1, kArchiveNiceness); },
                          .complete_status = [this](ClusterStatus& status) { control_->AddOwnFacts(status); }};
  REGENT_ASSIGN_OR_RETURN(runtime_, MemberRuntime::Open(parts, std::move(options), std::move(peer_addresses)));
  return absl::OkStatus();
}

void MemberServer::ServeClients() {
  const MutexLock lock(stop_mutex_);
  if (!std::exchange(serves_clients_, true)) front_->ServeClients();
}

// On the raft loop, after some time without a quorum. Until then, clients that have connected wait.
void MemberServer::ServeAlone() {
  served_->OnWaitingForQuorum();
  const MutexLock lock(stop_mutex_);
  if (WasSpare()) parts_.events.on_waiting_for_quorum();
  if (stopped_ || std::exchange(serves_clients_, true)) return;
  front_->ServeClients();
  LOG(WARNING) << "this member has no quorum yet: it answers status and serializable reads, all other requests wait";
  parts_.events.on_waiting_for_quorum();
}

// On the apply loop.
void MemberServer::BeginServing() {
  const MutexLock lock(stop_mutex_);
  if (stopped_) return;
  served_->OnReady();
  if (!std::exchange(serves_clients_, true)) front_->ServeClients();
  if (backups_ != nullptr) backups_->Start();
  LOG(INFO) << "ready to serve client requests" << Field("member-id", Hexadecimal(storage_.facts.identity.node_id))
            << Field("cluster-id", Hexadecimal(storage_.facts.identity.cluster_id));
  parts_.events.on_serving(LocalClientUrls(front_->client_addresses()));
}

void MemberServer::AddRoutes() {
  control_->AddTo(routes_);
  witness_endpoints_->AddTo(routes_);
  listings_->AddTo(routes_);
  features().AddRoutes(routes_);
  const auto metrics = [this](const HttpRequest&, HttpDone done) {
    RefreshMetrics(
        [this, done = std::move(done)]() mutable { done(HttpResponse::Text(200, metrics_.registry.Text())); });
  };
  routes_.Add({"GET, HEAD, POST", "/metrics", metrics});
}

// Writing the page takes milliseconds, which the raft loop must not wait for.
void MemberServer::RefreshMetrics(absl::AnyInvocable<void()> done) {
  status_metrics_->Refresh([this, done = std::move(done)]() mutable {
    calls_.Post([this, done = std::move(done)]() mutable {
      features().RefreshGauges();
      done();
    });
  });
}

// The files are read now, because the disk may hang when they are needed.
absl::Status MemberServer::OpenCalls() {
  OpenMemberChannel open;
  if (IsKeyed(settings_) || WasSpare()) {
    REGENT_ASSIGN_OR_RETURN(open, ChannelsToMembers(parts_, grpc_));
  }
  served_ = std::make_unique<MemberCalls>(
      MemberCalls::Parts{settings_,
                         storage_,
                         *runtime_,
                         *logins_,
                         metrics_,
                         {forwarding_, upstream_, std::move(open), settings_.election_timeout, parts_.seed},
                         [this] { return MakeLinkOptions(settings_, storage_, parts_.seed, MakeCapacityMeter()); },
                         routes_,
                         log_loop_});
  Entrance::Parts parts{.engine = MakeEngineOptions(settings_, served_->ForNodes()),
                        .admits = std::bind_front(&Relay::Admits, &served_->relay())};
  parts.engine.response_memory = parts_.response_memory;
  parts.engine.request_memory = parts_.request_memory;
  parts.engine.client_memory = parts_.client_memory;
  parts.engine.disk_reads = &disk_reads_;
  parts.engine.threads = parts_.threads.connections;
  entrance_ = std::make_unique<Entrance>(std::move(parts), metrics_);
  return absl::OkStatus();
}

void MemberServer::OpenBackups() {
  if (settings_.backup_dir.empty()) return;
  DirectoryBackups::Options options{.directory = settings_.backup_dir,
                                    .source = BackupSourceOf(settings_, storage_, node(), RemoveSecretsFromBackup),
                                    .links = storage_.snapshots->OutgoingFolder(kLinksOfBackups),
                                    .member_folder = layout::MemberFolder(DataDirectory(settings_)),
                                    .interval = settings_.backup_interval,
                                    .keep = settings_.backup_keep};
  backups_ = std::make_unique<DirectoryBackups>(std::move(options), *storage_.files, *storage_.state_machine, metrics_);
}

absl::Status MemberServer::OpenFront(BoundAddresses addresses) {
  OpenBackups();
  certificates_ =
      std::make_unique<CertificateWatch>(settings_, AnyClientTls(settings_), background_, UnixSeconds, metrics_);
  control_ = std::make_unique<ControlEndpoints>(
      node().control(), calls_, UnixSeconds, [this](auto done) { runtime_->Recover(std::move(done)); }, backups_.get(),
      certificates_.get(), &features(), runtime_->features().archive_incident());
  witness_endpoints_ = std::make_unique<WitnessEndpoints>(
      node().control(), node().witness(), [this] { return runtime_->features().archive_place(); }, calls_);
  listings_ = std::make_unique<ListingEndpoints>(
      node().control(), calls_, [this] { return node().directory().view(); }, UnixSeconds);
  AddRoutes();
  status_metrics_ = std::make_unique<StatusMetrics>(node().control(), metrics_);
  metrics_.registry.BeforeScrape([this] { node().RefreshMetrics(); });
  CollectProcessMetrics(metrics_);
  REGENT_RETURN_IF_ERROR(OpenCalls());
  Front::Parts parts{.methods = served_->ForClients(),
                     .health = runtime_->features().health(),
                     .calls = calls_,
                     .client_addresses = std::move(addresses.clients),
                     .metrics_addresses = std::move(addresses.metrics),
                     .response_memory = parts_.response_memory,
                     .request_memory = parts_.request_memory};
  parts.client_memory = parts_.client_memory;
  parts.disk_reads = &disk_reads_;
  parts.engine_threads = parts_.threads.connections;
  parts.status = routes_.HandlerFor(Routes::Asker::kReader);
  parts.refresh_metrics = std::bind_front(&MemberServer::RefreshMetrics, this);
  REGENT_ASSIGN_OR_RETURN(front_, Front::Open(settings_, std::move(parts), metrics_));
  PublishMember(storage_, metrics_);
  return absl::OkStatus();
}

// Clients are served in the meantime.
void MemberServer::AwaitPermission() {
  const auto permitted = std::make_shared<OwnedFd>(eventfd(0, EFD_CLOEXEC));
  if (permitted->get() < 0) return;  // too many descriptors: it stops without permission
  runtime_->PrepareStop([permitted] { eventfd_write(permitted->get(), 1); });
  parts_.events.await(permitted->get());
}

// Stops accepting connections. Then drains the node, which ends every stream and fails the remaining requests. Then
// lets the answers go out, and ends the loops in the direction of the data.
bool MemberServer::Stop() {
  AwaitPermission();
  {
    const MutexLock lock(stop_mutex_);
    stopped_ = true;
  }
  front_->StopAccepting();
  if (parts_.control_socket != nullptr) parts_.control_socket->Stop();
  const bool have_commands_ended = features().StopCommands(kBackupTimeout);
  StopNode();
  runtime_->StopNetwork();
  front_->Shutdown();
  const bool have_threads_ended = StopThreads();
  runtime_->FinishLog();
  return have_threads_ended && have_commands_ended;
}

void MemberServer::StopNode() {
  if (served_->services().WithdrawContenders().wait_for(api::kRequestTimeoutBase) != std::future_status::ready)
    LOG(WARNING) << "cannot remove the keys of waiting Lock and Campaign calls: they stay until their leases expire";
  entrance_->Shutdown();
  forwarding_.Stop();
  served_->StopForwarding();
  logins_->Stop();
  std::promise<void> stopped;
  node().Stop([&stopped] { stopped.set_value(); });
  stopped.get_future().wait();
  features().OnNodeStopped();
  grpc_.Stop();
}

bool MemberServer::StopThreads() {
  for (ThreadLoop* loop : {&raft_loop_, &log_loop_, &apply_loop_, &watch_loop_, &forwarding_}) loop->Stop();
  grpc_.Stop();
  runtime_->OnLoopsStopped();
  const bool is_complete = backups_ == nullptr || backups_->Stop(kBackupTimeout);
  LOG_IF(WARNING, !is_complete) << "the disk of --backup-dir does not respond: stopping without waiting for it";
  for (Pool* pool : {&usage_loop_, &passwords_, &disk_reads_, &calls_, &client_jobs_, &background_, &safety_})
    pool->Stop();
  storage_.host->questions().Drain();
  return is_complete;
}

}  // namespace

absl::StatusOr<std::unique_ptr<NodeServer>> OpenMemberServer(const NodeServer::Parts& parts, BoundAddresses addresses,
                                                             int64_t quota_bytes, LoginOptions logins) {
  auto server = std::make_unique<MemberServer>(parts);
  REGENT_RETURN_IF_ERROR(server->Open(std::move(addresses), quota_bytes, std::move(logins)));
  return server;
}

}  // namespace regent::server
