#include "server/startup/start/open_node_storage.h"

#include <optional>
#include <utility>

#include "server/base/runtime/calling_loop.h"
#include "server/startup/start/starter.h"
#include "server/transport/peer/system_host.h"

namespace regent::server {

absl::StatusOr<std::unique_ptr<NodeStorage>> OpenNodeStorage(const Settings& settings, StorageParts parts,
                                                             uint64_t seed, Metrics& metrics,
                                                             const std::function<bool(const Obstacle&)>& may_wait) {
  if (parts.host == nullptr) parts.host = OpenSystemHost(settings);
  Questions& questions = parts.host->questions();
  CallingLoop loop;
  Starter starter(settings, std::move(parts), loop, seed, metrics);
  std::optional<absl::StatusOr<std::unique_ptr<NodeStorage>>> opened;
  starter.Start([&opened](absl::StatusOr<std::unique_ptr<NodeStorage>> result) { opened = std::move(result); });
  while (!opened.has_value()) {
    const bool is_cancelled =
        !starter.obstacle().text.empty() && (may_wait == nullptr || !may_wait(starter.obstacle()));
    is_cancelled ? starter.Cancel() : loop.RunOne(std::chrono::milliseconds(100));
  }
  questions.Drain();
  return *std::move(opened);
}

}  // namespace regent::server
