#include "server/app/process/service_notices.h"

#include <chrono>
#include <utility>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/init_daemon.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kMemberTimeout{5};
// Longer than `regent join` waits: it reports a refusal through the failure of the start.
constexpr std::chrono::seconds kNewcomerTimeout{35};

}  // namespace

ServiceNotices::ServiceNotices(const std::map<std::string, std::string>& environment, bool is_member)
    : ready_at_(SteadyNow() + (is_member ? kMemberTimeout : kNewcomerTimeout)) {
  if (const auto socket = environment.find("NOTIFY_SOCKET"); socket != environment.end()) socket_ = socket->second;
}

void ServiceNotices::OnObstacle(const std::string& why) {
  const MutexLock lock(mutex_);
  SetStatus(why);
  if (SteadyNow() >= ready_at_) SetReady();
}

void ServiceNotices::OnWaitingForQuorum() {
  const MutexLock lock(mutex_);
  SetStatus("waits for a quorum; regent status says more");
  SetReady();
}

void ServiceNotices::OnServing() {
  const MutexLock lock(mutex_);
  SetStatus("");
  SetReady();
}

void ServiceNotices::OnFailure(std::string_view why) {
  const MutexLock lock(mutex_);
  SetStatus("failed to start: " + std::string(why.substr(0, why.find('\n'))));
}

void ServiceNotices::SetStatus(const std::string& text) {
  if (text != std::exchange(status_, text)) Notify("STATUS=" + text);
}

void ServiceNotices::SetReady() {
  if (!std::exchange(is_ready_, true)) Notify("READY=1");
}

void ServiceNotices::Notify(std::string_view state) const {
  if (socket_.empty()) return;
  if (const absl::Status sent = NotifyInitDaemon(socket_, state); !sent.ok()) {
    LOG(ERROR) << "failed to notify init daemon" << Field("state", state)
               << Field("error", std::string(sent.message()));
    return;
  }
  LOG(INFO) << "successfully notified init daemon" << Field("state", state);
}

}  // namespace regent::server
