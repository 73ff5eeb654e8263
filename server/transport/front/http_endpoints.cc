#include "server/transport/front/http_endpoints.h"

#include <glog/logging.h>
#include <sys/resource.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/contract/limits.h"
#include "server/base/runtime/gzip.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr std::string_view kOldServices = "/v3beta/";

bool IsForGateway(std::string_view path) { return path.starts_with("/v3/") || path.starts_with(kOldServices); }

HttpResponse NotFound() { return HttpResponse::Text(404, "404 page not found"); }

HttpResponse OnlyGet() {
  HttpResponse response = HttpResponse::Text(405, "Method Not Allowed");
  response.headers.emplace_back("Allow", "GET");
  return response;
}

bool Contains(const std::vector<std::string>& list, std::string_view value) {
  return std::find(list.begin(), list.end(), value) != list.end();
}

// The host of a Host header, without port and brackets.
std::string_view HostName(std::string_view host) {
  if (!host.empty() && host[0] == '[') return host.substr(1, host.find(']') - 1);
  return host.substr(0, host.rfind(':'));
}

// etcd's text, which tools show to their users.
std::string UnservedHost(const std::string& host) {
  return "\netcd received your request, but the Host header was unrecognized.\n\n"
         "To fix this, choose one of the following options:\n"
         "- Enable TLS, then any HTTPS request will be allowed.\n"
         "- Add the hostname you want to use to the whitelist in settings.\n"
         "  - e.g. etcd --host-whitelist " +
         JsonString(host) +
         "\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks (CVE-2018-5702).\n";
}

// Removes empty, "." and ".." parts from `path`. A slash at the end is kept.
std::string CleanPath(std::string_view path) {
  std::string clean;
  const bool has_slash = path.ends_with('/');
  while (!path.empty()) {
    path.remove_prefix(1);  // the slash before a part
    const std::string_view part = path.substr(0, path.find('/'));
    path.remove_prefix(part.size());
    if (part.empty() || part == ".") continue;
    if (part == "..") {
      clean.erase(std::min(clean.rfind('/'), clean.size()));
    } else {
      clean.append("/").append(part);
    }
  }
  if (clean.empty() || has_slash) clean += '/';
  return clean;
}

// Whether the Accept-Encoding header lists gzip with a quality other than 0.
bool AcceptsGzip(std::string_view accepted) {
  while (!accepted.empty()) {
    std::string_view coding = accepted.substr(0, accepted.find(','));
    accepted.remove_prefix(std::min(coding.size() + 1, accepted.size()));
    coding.remove_prefix(std::min(coding.find_first_not_of(" \t"), coding.size()));
    if (!coding.starts_with("gzip")) continue;
    const size_t quality = coding.find("q=");
    return quality == std::string_view::npos || coding.find_first_of("123456789", quality) != std::string_view::npos;
  }
  return false;
}

bool IsUnder(std::string_view path, std::string_view root) {
  return path == root || (path.size() > root.size() && path.substr(0, root.size()) == root && path[root.size()] == '/');
}

}  // namespace

void HttpEndpoints::Handle(const HttpRequest& request, Scope scope, Done done) {
  if (scope == Scope::kMetrics) return Route(request, scope, std::move(done));
  if (!HostAllowed(request)) {
    const std::string host(HostName(request.Header("host").value_or("")));
    refusals_.Add(ClientRefusal::kHttpHost, "protection against DNS rebinding: the request's host is " + host, "");
    return done(HttpResponse::Text(421, UnservedHost(host)));
  }
  if (!request.certificate_name.empty() && IsForGateway(request.path) && options_.gateway != nullptr &&
      backend_.auth()->enabled) {
    return done(HttpResponse::Text(
        400, "CommonName of client sending a request against gateway will be ignored and not used as expected"));
  }
  HttpResponse cors;
  AddCors(request, cors);
  if (request.method == "OPTIONS") return done(std::move(cors));
  Route(request, scope, [headers = std::move(cors.headers), done = std::move(done)](HttpResponse response) mutable {
    response.headers.insert(response.headers.end(), headers.begin(), headers.end());
    done(std::move(response));
  });
}

bool HttpEndpoints::HostAllowed(const HttpRequest& request) const {
  // A page that was rebound to this server's address would not have a certificate for its name.
  if (request.is_secure || options_.host_whitelist.empty() || Contains(options_.host_whitelist, "*")) return true;
  return Contains(options_.host_whitelist, HostName(request.Header("host").value_or("")));
}

void HttpEndpoints::AddCors(const HttpRequest& request, HttpResponse& response) const {
  const std::string_view origin = request.Header("origin").value_or("");
  const bool everybody = options_.cors.empty() || Contains(options_.cors, "*");
  if (!everybody && !Contains(options_.cors, origin)) return;
  response.headers.emplace_back("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
  response.headers.emplace_back("Access-Control-Allow-Origin", everybody ? "*" : std::string(origin));
  response.headers.emplace_back("Access-Control-Allow-Headers", "accept, content-type, authorization");
}

void HttpEndpoints::Route(const HttpRequest& request, Scope scope, Done done) {
  if (std::optional<HttpResponse> redirect = Redirect(request, scope)) return done(*std::move(redirect));
  const std::string& path = request.path;
  if (IsForGateway(path) && scope == Scope::kClient && options_.gateway != nullptr) {
    if (path.starts_with("/v3/")) return options_.gateway(request, std::move(done));
    HttpRequest renamed = request;
    renamed.path = "/v3/" + path.substr(kOldServices.size());
    return options_.gateway(renamed, std::move(done));
  }
  if (path == "/metrics") return RouteMetrics(request, std::move(done));
  const bool is_status = path == "/status" || (path == "/" && request.IsFromBrowser());
  if (is_status && scope == Scope::kMetrics && options_.status != nullptr) {
    return options_.status(request, std::move(done));
  }
  if (path == "/health" || IsUnder(path, "/livez") || IsUnder(path, "/readyz")) {
    return RouteHealth(request, std::move(done));
  }
  const bool is_page = path == "/version" || path == "/debug/vars";
  if (scope == Scope::kMetrics || !is_page) return done(NotFound());
  if (request.method != "GET") return done(OnlyGet());
  done(path == "/version" ? VersionPage() : VarsPage());
}

void HttpEndpoints::RouteHealth(const HttpRequest& request, Done done) {
  const auto route = [&](auto run) { request.method == "GET" ? run() : done(OnlyGet()); };
  if (request.path == "/health") return route([&] { checks_.Health(request, std::move(done)); });
  for (const HealthCheckKind& kind : HealthCheckKinds()) {
    const std::string root = "/" + std::string(kind.name);
    if (request.path == root) return route([&] { checks_.All(kind, request, std::move(done)); });
    for (const std::string_view check : kind.checks) {
      if (request.path != root + "/" + std::string(check)) continue;
      return route([&] { checks_.One(kind, check, request, std::move(done)); });
    }
  }
  done(NotFound());
}

// Like Go's ServeMux, redirects paths with empty or relative parts, and the path of a directory without its slash.
std::optional<HttpResponse> HttpEndpoints::Redirect(const HttpRequest& request, Scope scope) const {
  const std::string_view target = request.target;
  const std::string_view path = target.substr(0, target.find('?'));
  if (path.empty()) return std::nullopt;  // "OPTIONS *"
  std::string clean = CleanPath(path);
  if (clean == "/v3" && scope == Scope::kClient && options_.gateway != nullptr) clean += '/';
  if (clean == path) return std::nullopt;
  HttpResponse response{307, {{"Location", clean + std::string(target.substr(path.size()))}}, {}};
  if (request.method == "GET" || request.method == "HEAD") {
    response.headers.emplace_back("Content-Type", "text/html; charset=utf-8");
  }
  return response;
}

void HttpEndpoints::RouteMetrics(const HttpRequest& request, Done done) {
  const bool compressed = AcceptsGzip(request.Header("accept-encoding").value_or(""));
  if (options_.refresh_metrics == nullptr) return done(MetricsPage(compressed));
  options_.refresh_metrics([this, compressed, done = std::move(done)]() mutable { done(MetricsPage(compressed)); });
}

HttpResponse HttpEndpoints::MetricsPage(bool compressed) const {
  HttpResponse response{200,
                        {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8; escaping=underscores"}},
                        metrics_.registry.Text()};
  if (compressed) {
    response.headers.emplace_back("Content-Encoding", "gzip");
    response.body = GzipCompress(response.body);
  }
  return response;
}

HttpResponse HttpEndpoints::VersionPage() const {
  Versions versions = options_.versions();
  if (backend_.IsDowngraded()) versions.cluster = versions.storage = api::kDowngradeVersion;
  return HttpResponse{
      200,
      {{"Content-Type", "application/json"}},
      "{\"etcdserver\":" + JsonString(versions.server) + ",\"etcdcluster\":" + JsonString(versions.cluster) +
          ",\"storage\":" + JsonString(versions.storage) + ",\"regent\":" + JsonString(versions.regent) + "}"};
}

HttpResponse HttpEndpoints::VarsPage() const {
  std::string arguments;
  for (const std::string& argument : options_.command_line) {
    if (!arguments.empty()) arguments += ',';
    arguments += JsonString(argument);
  }
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return HttpResponse{
      200,
      {{"Content-Type", "application/json; charset=utf-8"}},
      "{\n\"cmdline\": [" + arguments + "],\n\"file_descriptor_limit\": " + std::to_string(files.rlim_cur) + "\n}\n"};
}

}  // namespace regent::server
