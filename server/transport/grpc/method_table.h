// The methods that an RPC engine serves, by path, with their metrics: grpc_server_* and the bytes received and sent.
// Used by all engines.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/status/status.h"
#include "api/service/call.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/http/client_refusals.h"

namespace regent::server {

// kExtensive also measures the duration of RPCs.
enum class MetricsDetail { kBasic, kExtensive };

class RpcCounters {
 public:
  // Creates all time series of the method, at zero. `metrics` must outlive the counters.
  RpcCounters(const api::Method& method, Metrics& metrics, MetricsDetail detail);

  // Returns the start time, which must be passed to Handled; a default value if durations are not measured.
  std::chrono::steady_clock::time_point Started();
  void Received(size_t message_bytes) {
    received_.Increment();
    received_bytes_.Increment(message_bytes);
  }
  void Sent(size_t message_bytes) {
    sent_.Increment();
    sent_bytes_.Increment(message_bytes);
  }
  void Handled(absl::StatusCode code, std::chrono::steady_clock::time_point started_at);

 private:
  static constexpr size_t kCodes = 17;  // OK to UNAUTHENTICATED
  Counter& started_;
  Counter& received_;
  Counter& sent_;
  Counter& received_bytes_;
  Counter& sent_bytes_;
  std::array<Counter*, kCodes> handled_;
  Histogram* handling_seconds_ = nullptr;  // null unless kExtensive
};

struct ServedMethod {
  api::Method method;
  RpcCounters counters;
};

// Counts requests by the API version that the client reports. May be called from any thread.
class ClientRequests {
 public:
  explicit ClientRequests(Metrics& metrics) : total_(metrics.server_client_requests_total) {}

  struct Counters {
    Counter* unary;
    Counter* stream;
  };
  // `version` is empty if the client reports none. Clients can send any text, so versions that are too long, and those
  // beyond the first kVersionsMax, count as "unknown".
  Counters Of(std::string_view version);

 private:
  static constexpr size_t kVersionsMax = 32;
  static constexpr size_t kVersionBytesMax = 16;
  Family<Counter>& total_;
  Mutex mutex_;
  std::set<std::string, std::less<>> known_ ABSL_GUARDED_BY(mutex_);
};

// Built before the engine starts. Constant afterwards, so it can be used from any thread.
class MethodTable {
 public:
  MethodTable(std::vector<api::Method> methods, Metrics& metrics, MetricsDetail detail);

  // Finds a method by its path "/package.Service/Method"; null if there is none.
  ServedMethod* Find(const std::string& path);

  // The status for a call to an unknown path.
  absl::Status UnknownMethodError(const std::string& path) const;

  ClientRequests& client_requests() { return client_requests_; }
  ClientRefusals& refusals() { return refusals_; }

 private:
  std::unordered_map<std::string, ServedMethod> methods_;
  std::set<std::string> services_;
  ClientRequests client_requests_;
  ClientRefusals refusals_;
};

}  // namespace regent::server
