#include "server/transport/http/client_refusals.h"

#include <chrono>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr Duration kLineInterval = std::chrono::seconds(10);
constexpr size_t kDetailBytesMax = 200;

// The values of the metric's label, in the order of ClientRefusal.
constexpr std::string_view kNames[] = {"http2_request",  "grpc_request",   "http2_connection", "http_request",
                                       "http_host",      "wrong_protocol", "tls_handshake",    "too_many_connections",
                                       "too_much_memory"};

// etcd's text for a failed handshake, which administrators search for.
std::string_view Title(ClientRefusal reason) {
  return reason == ClientRefusal::kTlsHandshake ? "rejected connection on client endpoint" : "refused a client";
}

}  // namespace

ClientRefusals::ClientRefusals(Metrics& metrics) {
  static_assert(std::size(kNames) == kReasons);
  for (size_t i = 0; i < kReasons; ++i) series_[i].total = &metrics.client_refused_total.With({kNames[i]});
}

void ClientRefusals::Add(ClientRefusal reason, std::string_view detail, std::string_view peer) {
  const auto index = static_cast<size_t>(reason);
  Series& series = series_.at(index);
  series.total->Increment();
  const int64_t now = SteadyNow().time_since_epoch().count();
  int64_t next = series.next_line_at.load(std::memory_order_relaxed);
  if (now < next || !series.next_line_at.compare_exchange_strong(next, now + kLineInterval.count())) {
    series.unlogged.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  LOG(WARNING) << Title(reason) << Field("reason", kNames[index]) << Field("detail", detail.substr(0, kDetailBytesMax))
               << Field("remote-addr", peer) << Field("others-since-last-line", series.unlogged.exchange(0));
}

}  // namespace regent::server
