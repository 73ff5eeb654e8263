#include "server/transport/forward/entrance.h"

#include <utility>

#include "server/base/runtime/json_log.h"
#include "server/transport/grpc/h2_engine.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kEntranceDrain{100};

}  // namespace

void Entrance::Add(ByteStream stream, const std::string& key) {
  if (!parts_.admits(key)) {
    LOG_EVERY_N(WARNING, 100) << "refused a spare whose key this member does not know"
                              << Field("remote-addr", PeerText(stream.fd()));
    return;
  }
  const MutexLock lock(mutex_);
  if (is_shut_) return;
  if (engine_ == nullptr) {
    RpcEngine::Options options = parts_.engine;
    options.max_concurrent_streams = UINT32_MAX;  // the spare limits each of its clients
    options.has_relays = true;
    engine_ = StartH2Engine(std::move(options), metrics_);
  }
  engine_->AddSecureConnection({.stream = std::move(stream), .certificate_name = key});
}

void Entrance::Shutdown() {
  RpcEngine* engine = nullptr;
  {
    const MutexLock lock(mutex_);
    if (!std::exchange(is_shut_, true)) engine = engine_.get();
  }
  if (engine != nullptr) engine->Shutdown(kEntranceDrain);
}

}  // namespace regent::server
