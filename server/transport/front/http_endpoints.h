// The HTTP/1.1 endpoints: health, version, metrics, and the services through the JSON gateway. Paths, texts and headers
// are etcd's.
//
// Handle does not block. Health checks query the backend, which may answer later and on another thread. All functions
// may be called from any thread.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "api/service/backend.h"
#include "server/base/runtime/metrics.h"
#include "server/transport/front/health_checks.h"
#include "server/transport/http/client_refusals.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class HttpEndpoints {
 public:
  // Selects the paths that an address serves.
  enum class Scope { kClient, kMetrics };

  struct Versions {
    std::string server;   // "3.7.5"
    std::string cluster;  // "not_decided" until it is known
    std::string storage;  // "unknown" until it is known
    std::string regent;   // Regent's own version; etcd's clients ignore it
  };

  struct Options {
    std::function<Versions()> versions;
    std::chrono::nanoseconds request_timeout = std::chrono::seconds(7);  // for health checks: 5 s + 2 election timeouts
    std::vector<std::string> cors = {"*"};                               // allowed origins; "*": all
    std::vector<std::string> host_whitelist = {"*"};                     // hosts allowed over plaintext; "*": all
    std::vector<std::string> command_line;                               // shown by /debug/vars
    // Handles the paths below /v3/ (json_gateway.h, --enable-grpc-gateway). If it is null, these paths do not exist.
    HttpHandler gateway;
    // Handles /status, and / for browsers, on addresses for metrics. If it is null, these paths do not exist.
    HttpHandler status;
    // Updates metrics that other loops own, then calls its argument. Null: there are none.
    std::function<void(absl::AnyInvocable<void()>)> refresh_metrics;
  };

  // `backend` and `metrics` must outlive the endpoints and all pending responses.
  HttpEndpoints(Options options, api::Health& backend, Metrics& metrics)
      : options_(std::move(options)),
        backend_(backend),
        metrics_(metrics),
        refusals_(metrics),
        checks_(backend, metrics, options_.request_timeout) {}

  // Calls `done` exactly once, either before Handle returns or later on a thread of the backend.
  using Done = HttpDone;
  void Handle(const HttpRequest& request, Scope scope, Done done);

 private:
  bool HostAllowed(const HttpRequest& request) const;
  void AddCors(const HttpRequest& request, HttpResponse& response) const;
  void RouteHealth(const HttpRequest& request, Done done);
  void Route(const HttpRequest& request, Scope scope, Done done);
  HttpResponse VersionPage() const;
  std::optional<HttpResponse> Redirect(const HttpRequest& request, Scope scope) const;
  void RouteMetrics(const HttpRequest& request, Done done);
  HttpResponse MetricsPage(bool compressed) const;
  HttpResponse VarsPage() const;

  const Options options_;
  const api::Health& backend_;
  Metrics& metrics_;
  ClientRefusals refusals_;
  HealthChecks checks_;
};

}  // namespace regent::server
