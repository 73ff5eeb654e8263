// The checks behind /health, /livez and /readyz. They query the backend one after the other, without blocking.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "api/service/backend.h"
#include "server/base/runtime/metrics.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

// A health endpoint and its checks.
struct HealthCheckKind {
  std::string_view name;                 // "livez" or "readyz": the URL path and the metric's label
  std::vector<std::string_view> checks;  // in the order of the lines in the response
};
const std::vector<HealthCheckKind>& HealthCheckKinds();

// All functions may be called from any thread. `done` is called once, immediately or later on a backend thread.
class HealthChecks {
 public:
  using Done = absl::AnyInvocable<void(HttpResponse)>;

  HealthChecks(api::Health& backend, Metrics& metrics, std::chrono::nanoseconds read_timeout)
      : backend_(backend), metrics_(metrics), read_timeout_(read_timeout) {}

  // /health: checks alarms, leader and a read. The first failure is reported as the reason.
  void Health(const HttpRequest& request, Done done);

  // /livez and /readyz: runs all checks of the endpoint that the query does not exclude. Reports one line per check.
  void All(const HealthCheckKind& kind, const HttpRequest& request, Done done);

  // /livez/<check> and /readyz/<check>.
  void One(const HealthCheckKind& kind, std::string_view check, const HttpRequest& request, Done done);

 private:
  class Run;
  using Result = absl::AnyInvocable<void(absl::Status)>;

  void Ask(std::string_view check, Result result);
  void Read(bool serializable, Result result);
  void Alarms(absl::AnyInvocable<void(absl::StatusOr<std::vector<api::AlarmMember>>)> result);

  api::Health& backend_;
  Metrics& metrics_;
  const std::chrono::nanoseconds read_timeout_;
};

}  // namespace regent::server
