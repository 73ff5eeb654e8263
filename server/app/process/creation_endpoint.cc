#include "server/app/process/creation_endpoint.h"

#include <string>
#include <utility>

#include "server/admin/control_endpoints.h"

namespace regent::server {
namespace {

constexpr char kAwaitsNoMachines[] =
    "this node does not wait for the machines of a cluster file; regent status shows what it does";

CommandAnswer DescribeCreation(const absl::Status& allowed) {
  if (!allowed.ok()) return {kExitNot, "cannot create the cluster: " + std::string(allowed.message())};
  return {kExitDone,
          "This machine creates the cluster, and the waiting machines join it. regent status shows the progress.\n"
          "The other machines can join later, with the same cluster file."};
}

}  // namespace

void CreationEndpoint::Handle(const HttpRequest& request, HttpDone done) {
  if (request.method == "GET") return done(Answer(DescribeWait()));
  if (request.method != "POST") return done(Answer({kExitNoAnswer, "this path needs GET or POST"}));
  CreationRequest creation{.absent = std::string(request.Query("without")),
                           .done = [done = std::move(done)](const absl::Status& allowed) mutable {
                             done(Answer(DescribeCreation(allowed)));
                           }};
  const char* refusal = kAwaitsNoMachines;
  {
    const MutexLock lock(mutex_);
    if (obstacle_.awaits_machines && !pending_.has_value()) {
      pending_ = std::move(creation);
      return;
    }
    if (obstacle_.awaits_machines) refusal = "another regent create is running";
  }
  creation.done(absl::FailedPreconditionError(refusal));
}

CommandAnswer CreationEndpoint::DescribeWait() {
  const MutexLock lock(mutex_);
  return obstacle_.awaits_machines ? CommandAnswer{kExitDone, obstacle_.text}
                                   : CommandAnswer{kExitNot, kAwaitsNoMachines};
}

void CreationEndpoint::SetObstacle(const Obstacle& obstacle) {
  {
    const MutexLock lock(mutex_);
    obstacle_ = obstacle;
  }
  if (obstacle.awaits_machines) return;
  if (std::optional<CreationRequest> creation = Take())
    creation->done(absl::FailedPreconditionError(kAwaitsNoMachines));
}

std::optional<CreationRequest> CreationEndpoint::Take() {
  const MutexLock lock(mutex_);
  return std::exchange(pending_, std::nullopt);
}

}  // namespace regent::server
