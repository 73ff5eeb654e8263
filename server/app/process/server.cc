#include "server/app/process/server.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <random>
#include <utility>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/admin/report_filter.h"
#include "server/admin/waiting_page.h"
#include "server/app/member_calls.h"
#include "server/app/process/addresses.h"
#include "server/app/process/client_socket.h"
#include "server/app/process/creation_endpoint.h"
#include "server/app/process/fatal.h"
#include "server/app/process/fixed_metrics.h"
#include "server/app/process/kubernetes_proxy.h"
#include "server/app/process/member_server.h"
#include "server/app/process/part_options.h"
#include "server/app/process/socket_watch.h"
#include "server/app/process/spare_server.h"
#include "server/app/process/store_writer.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/config/version.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/system_error.h"
#include "server/base/runtime/thread_loop.h"
#include "server/startup/start/joining_node.h"
#include "server/startup/start/open_node_storage.h"
#include "server/startup/start/watched_files.h"
#include "server/transport/front/front.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/posix_files.h"
#include "storage/disk/sync_ancestors.h"

namespace regent::server {
namespace {

// Randomness enters the process here.
uint64_t DrawSeed() {
  std::random_device device;
  return uint64_t{device()} << 32 | device();
}

class Process {
 public:
  Process(const Settings& settings, const ServerEvents& events) : settings_(settings), events_(events) {}
  ~Process() {
    if (proxy_ != nullptr) proxy_->StopAsking();
    directory_loop_.Stop();
    WatchAssertions(nullptr);
  }

  absl::Status Start();
  Ending ending();
  void AwaitEnding() {
    phase_ = Phase::kRunning;
    events_.node.await(ended_.get());
    phase_ = Phase::kStopping;
  }
  bool Stop() { return server_->Stop(); }

 private:
  enum class Phase : uint8_t { kStarting, kRunning, kStopping };

  absl::Status OpenStorage(int64_t quota_bytes, const ThreadPlan& threads, const BoundAddresses& addresses);
  void OpenControlSocket();
  void RestartIfLost(const std::string& socket);
  std::string WithProgress(const std::string& obstacle);
  void OnEnd(const Ending& ending);

  const Settings& settings_;
  const ServerEvents& events_;
  const OwnedFd ended_{eventfd(0, EFD_CLOEXEC)};
  std::atomic<Phase> phase_ = Phase::kStarting;
  Mutex mutex_;
  Ending ending_ ABSL_GUARDED_BY(mutex_);
  std::optional<CopyProgress> copy_ ABSL_GUARDED_BY(mutex_);  // of the store that the start fetches

  // In the order of their creation; destroyed in reverse.
  Metrics metrics_;
  const std::shared_ptr<ResponseMemory> response_memory_ =
      std::make_shared<ResponseMemory>(ResponseMemoryBytes(settings_, PlanMemory(settings_)));
  const std::shared_ptr<RequestMemory> request_memory_ =
      std::make_shared<RequestMemory>(RequestMemoryBytes(settings_, PlanMemory(settings_)));
  std::shared_ptr<ClientMemory> client_memory_;  // null until the role is known
  ThreadLoop directory_loop_{{.name = "directory"}};
  const std::shared_ptr<WatchedFiles> files_ = std::make_shared<WatchedFiles>(
      std::make_shared<storage::PosixFiles>(settings_.unsafe_no_fsync ? storage::Syncs::kSkippedUnsafely
                                                                      : storage::Syncs::kDone),
      directory_loop_, [this](const Displaced& displaced) { lifetime_.Report(displaced); });
  Lifetime lifetime_{settings_, *files_, std::bind_front(&Process::OnEnd, this)};
  std::optional<ClientSocketAccess> client_socket_access_;
  std::unique_ptr<NodeStorage> storage_;
  CreationEndpoint creation_;
  std::unique_ptr<ControlSocket> control_socket_;  // null: it could not be opened
  std::unique_ptr<KubernetesProxy> proxy_;         // null: without --kubernetes-proxy-port
  std::unique_ptr<NodeServer> server_;
};

absl::Status Process::Start() {
  if (ended_.get() < 0) return absl::ResourceExhaustedError("eventfd: " + SystemError(errno));
  LOG(INFO) << "starting regent" << Field("version", kRegentVersion) << Field("etcd-version", api::kServerVersion)
            << Field("name", settings_.name) << Field("data-dir", DataDirectory(settings_));
  REGENT_RETURN_IF_ERROR(CheckJoinTarget(settings_, *files_));
  REGENT_ASSIGN_OR_RETURN(LoginOptions logins, LoginOptions::From(settings_));
  REGENT_ASSIGN_OR_RETURN(BoundAddresses addresses, BindAddresses(settings_));
  if (settings_.kubernetes_proxy_port != 0) {
    REGENT_ASSIGN_OR_RETURN(proxy_, KubernetesProxy::Open(settings_, *files_, metrics_, DrawSeed()));
  }
  client_socket_access_.emplace(settings_);
  const int64_t quota_bytes = QuotaBytes(settings_);
  for (const ListenAddress& address : addresses.clients) {
    if (address.is_unix) RestartIfLost(address.host);
  }
  const ThreadPlan threads = PlanThreads(settings_, metrics_);
  REGENT_RETURN_IF_ERROR(OpenStorage(quota_bytes, threads, addresses));
  PublishVersions(settings_, metrics_);
  const MemoryRole role = storage_->is_spare                        ? MemoryRole::kSpare
                          : MemberCalls::ForwardsAtFirst(*storage_) ? MemoryRole::kNewMember
                                                                    : MemoryRole::kMember;
  const MemoryBudgets budgets = PlanBudgets(settings_, role);
  client_memory_ = std::make_shared<ClientMemory>(budgets.clients);
  ShowBudgets(request_memory_, response_memory_, client_memory_, metrics_);
  const UpstreamLimits forwarding = MakeUpstreamLimits(role, budgets, response_memory_, client_memory_);
  const NodeServer::Parts parts{settings_,  events_.node,          *storage_,       lifetime_,
                                metrics_,   response_memory_,      request_memory_, client_memory_,
                                forwarding, control_socket_.get(), DrawSeed(),      threads};
  REGENT_ASSIGN_OR_RETURN(server_, storage_->is_spare
                                       ? OpenSpareServer(parts, std::move(addresses))
                                       : OpenMemberServer(parts, std::move(addresses), quota_bytes, std::move(logins)));
  if (proxy_ != nullptr) proxy_->StartAsking(*server_);
  return absl::OkStatus();
}

absl::Status Process::OpenStorage(int64_t quota_bytes, const ThreadPlan& threads, const BoundAddresses& addresses) {
  const auto on_damage = [this](const std::string& what) {
    LOG_FIRST_N(ERROR, 1)
        << "the store is damaged. While healing is on, the next start repairs it from another member; a "
           "single node needs regent restore with a backup"
        << Field("error", what);
    lifetime_.Prepare(Damaged{Damage::kRead, what});
  };
  WatchAssertions(on_damage);
  StorageParts parts = MakeStorageParts(settings_, quota_bytes, files_, on_damage);
  parts.state_machine.result_bytes_max = response_memory_->response_bytes_max();
  if (threads.has_many_cpus()) parts.state_machine.writer = StartStoreWriter();
  parts.peer_addresses = addresses.peers;
  parts.on_locked = [this] { OpenControlSocket(); };
  parts.on_copy = [this](std::optional<CopyProgress> copy) {
    const MutexLock lock(mutex_);
    copy_ = copy;
  };
  parts.on_declined = [this](int64_t requested_at, const std::string& why) {
    if (control_socket_ != nullptr) control_socket_->SetDeclinedRecovery(requested_at, why);
  };
  parts.take_creation_request = [this] { return creation_.Take(); };
  std::optional<WaitingPage> page;
  const auto may_wait = [&](const Obstacle& obstacle) {
    if (!page.has_value() && settings_.self_healing) page.emplace(addresses.metrics, metrics_);
    const std::string shown = WithProgress(obstacle.text);
    if (page.has_value()) page->SetObstacle(shown);
    if (control_socket_ != nullptr) control_socket_->SetObstacle(shown);
    creation_.SetObstacle(obstacle);
    return events_.may_wait(obstacle.text);
  };
  REGENT_ASSIGN_OR_RETURN(storage_, OpenNodeStorage(settings_, std::move(parts), DrawSeed(), metrics_, may_wait));
  creation_.SetObstacle({});
  REGENT_RETURN_IF_ERROR(storage::SyncAncestors(*files_, storage_->folder->wal_path()));
  return storage::SyncAncestors(*files_, PeerFixtures(settings_));
}

std::string Process::WithProgress(const std::string& obstacle) {
  const MutexLock lock(mutex_);
  return copy_.has_value() ? obstacle + ": " + ProgressText(*copy_) : obstacle;
}

// The server also works without the socket, for example on a file system that has none.
void Process::OpenControlSocket() {
  if (control_socket_ != nullptr) return;  // the lock is taken again after data was moved aside
  // Programs that copy the data directory fail at a socket that an earlier process has left.
  const std::string former = ClientSocketPath({.data_dir = DataDirectory(settings_)});
  const bool is_used =
      std::ranges::find(settings_.listen_client_urls, former, &Url::host) != settings_.listen_client_urls.end();
  if (!settings_.client_socket.empty() && !is_used) unlink(former.c_str());
  const ControlSocket::Texts texts = {{"/log", [this] { return FilterLog(events_.recent_log()); }},
                                      {"/settings", [this] { return FilterSettings(settings_); }}};
  const ControlSocket::Handlers handlers = {{"/create", std::bind_front(&CreationEndpoint::Handle, &creation_)}};
  absl::StatusOr<std::unique_ptr<ControlSocket>> opened =
      ControlSocket::Open(DataDirectory(settings_), metrics_, settings_.control_socket, texts, handlers);
  if (!opened.ok() && !settings_.control_socket.empty()) {
    // An image names a directory in /run, but its container may have another user. The commands look in both places.
    LOG(WARNING) << "the control socket goes into the data directory instead"
                 << Field("error", std::string(opened.status().message()));
    opened = ControlSocket::Open(DataDirectory(settings_), metrics_, "", texts, handlers);
  }
  if (opened.ok()) control_socket_ = *std::move(opened);
  RestartIfLost(ControlSocketPath(DataDirectory(settings_)));
  if (!settings_.control_socket.empty()) RestartIfLost(settings_.control_socket);
  LOG_IF(WARNING, !opened.ok()) << "regent status and other commands cannot reach this server"
                                << Field("error", std::string(opened.status().message()));
}

// If the whole directory was replaced, the check ends the process instead.
void Process::RestartIfLost(const std::string& socket) {
  if (!settings_.self_healing) return;
  WatchSocket(directory_loop_, socket, [this, socket] {
    if (phase_ == Phase::kRunning && files_->Check().ok()) lifetime_.Report(SocketLost{socket});
  });
}

// From any thread.
void Process::OnEnd(const Ending& ending) {
  if (ending.kind == Ending::Kind::kAbandon &&
      phase_ != Phase::kStopping) {  // a new process would not know of the signal
    LOG(WARNING) << "restarting: " << ending.reason;
    events_.restart();
  }
  if (ending.kind == Ending::Kind::kFail || ending.kind == Ending::Kind::kAbandon) EndProcess(ending.reason);
  const MutexLock lock(mutex_);
  ending_ = ending;
  eventfd_write(ended_.get(), 1);
}

Ending Process::ending() {
  const MutexLock lock(mutex_);
  return ending_;
}

}  // namespace

absl::StatusOr<Ending> RunServer(const Settings& settings, const ServerEvents& events) {
  ExitIfThreadsRunOut();
  auto process = std::make_unique<Process>(settings, events);
  REGENT_RETURN_IF_ERROR(process->Start());
  process->AwaitEnding();
  Ending ending = process->ending();
  events.sleep(ending.delay);
  events.on_stopping(ending);
  const bool is_complete = process->Stop();
  LOG(INFO) << "stopped";
  ending = process->ending();                              // a member may be removed while it stops
  if (!is_complete) static_cast<void>(process.release());  // a thread still uses it
  return ending;
}

}  // namespace regent::server
