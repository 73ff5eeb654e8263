// The HTTP endpoints, called without sockets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/base/runtime/gzip.h"
#include "server/transport/front/http_endpoints.h"
#include "server/transport/http/http_message.h"
#include "tests/server/transport/grpc/rpc_fake_backend.h"

namespace regent::server {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Pair;

HttpRequest Request(const std::string& method, const std::string& target, const std::string& headers = "") {
  const auto parsed =
      ParseHttpHead(method + " " + target + " HTTP/1.1\r\nHost: localhost:2379\r\n" + headers + "\r\n", HttpLimits());
  return std::get<HttpHead>(parsed).request;
}

class HttpEndpointsTest : public ::testing::Test {
 protected:
  HttpResponse Ask(const HttpRequest& request, HttpEndpoints::Scope scope = HttpEndpoints::Scope::kClient) {
    HttpResponse answer{.status = 0};
    endpoints().Handle(request, scope, [&answer](HttpResponse response) { answer = std::move(response); });
    return answer;
  }
  HttpResponse Get(const std::string& target) { return Ask(Request("GET", target)); }

  HttpEndpoints& endpoints() {
    if (endpoints_ == nullptr) {
      options_.versions = [] { return HttpEndpoints::Versions{"3.7.5", "3.7.0", "3.7.0", "0.1.0"}; };
      endpoints_ = std::make_unique<HttpEndpoints>(options_, backend_, metrics_);
    }
    return *endpoints_;
  }

  HttpEndpoints::Options options_;
  FakeBackend backend_;
  Metrics metrics_;
  std::unique_ptr<HttpEndpoints> endpoints_;
};

TEST_F(HttpEndpointsTest, HealthIsTrueWhenAReadSucceeds) {
  const HttpResponse answer = Get("/health");
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(answer.body, R"({"health":"true","reason":""})");
  EXPECT_THAT(answer.headers, Contains(Pair("Content-Type", "text/plain; charset=utf-8")));
  ASSERT_EQ(backend_.ranges.size(), 1u);
  EXPECT_FALSE(backend_.ranges[0].serializable);
  EXPECT_TRUE(backend_.ranges[0].keys_only);
  EXPECT_EQ(backend_.ranges[0].limit, 1);
  EXPECT_EQ(metrics_.server_health_success.value(), 1u);
}

TEST_F(HttpEndpointsTest, HealthNamesTheFirstThingThatFails) {
  backend_.range_status = absl::UnavailableError("etcdserver: request timed out");
  EXPECT_EQ(Get("/health").body, "{\"health\":\"false\",\"reason\":\"RANGE ERROR:etcdserver: request timed out\"}\n");
  backend_.has_leader = false;
  EXPECT_EQ(Get("/health").body, "{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}\n");
  backend_.alarms = {{1, api::AlarmType::kNoSpace}, {2, api::AlarmType::kCorrupt}};
  const HttpResponse answer = Get("/health");
  EXPECT_EQ(answer.body, "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n");
  EXPECT_EQ(answer.status, 503);
  EXPECT_THAT(answer.headers, Contains(Pair("X-Content-Type-Options", "nosniff")));
  EXPECT_EQ(Get("/health?exclude=NOSPACE").body, "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}\n");
  EXPECT_EQ(Get("/health?exclude=NOSPACE&exclude=CORRUPT").body,
            "{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}\n");
  EXPECT_EQ(metrics_.server_health_failures.value(), 5u);
}

TEST_F(HttpEndpointsTest, SerializableHealthNeedsNoLeader) {
  backend_.has_leader = false;
  EXPECT_EQ(Get("/health?serializable=true").status, 200);
  EXPECT_TRUE(backend_.ranges.at(0).serializable);
}

TEST_F(HttpEndpointsTest, LivezAndReadyzRunTheirChecks) {
  EXPECT_EQ(Get("/livez").body, "ok\n");
  EXPECT_EQ(Get("/livez/serializable_read?verbose").body, "[+]serializable_read ok\nok\n");
  EXPECT_EQ(Get("/readyz?verbose").body,
            "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n");
  EXPECT_EQ(Get("/readyz/non_learner").body, "ok\n");
  EXPECT_EQ(Get("/readyz/nothing").status, 404);
  EXPECT_EQ(Get("/livez/non_learner").status, 404);
  EXPECT_EQ(metrics_.server_healthchecks_total.With({"serializable_read", "success", "livez"}).value(), 2u);
  EXPECT_EQ(metrics_.server_healthcheck.With({"non_learner", "readyz"}).value(), 1);
}

TEST_F(HttpEndpointsTest, AFailedCheckIsShownWithoutBeingAsked) {
  backend_.is_learner = true;
  backend_.alarms = {{1, api::AlarmType::kCorrupt}};
  const HttpResponse answer = Get("/readyz?exclude=linearizable_read&exclude=unknown");
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(answer.body,
            "[-]data_corruption failed: alarm activated: CORRUPT\n[+]serializable_read ok\n"
            "[-]non_learner failed: not supported for learner\n\n");
  EXPECT_EQ(Get("/readyz?exclude=data_corruption&exclude=non_learner").body, "ok\n");
  EXPECT_EQ(metrics_.server_healthchecks_total.With({"data_corruption", "error", "readyz"}).value(), 1u);
}

TEST_F(HttpEndpointsTest, ALateReadDelaysOnlyItsOwnAnswer) {
  backend_.hold_ranges = true;
  int answers = 0;
  endpoints().Handle(Request("GET", "/readyz"), HttpEndpoints::Scope::kClient, [&](HttpResponse response) {
    EXPECT_EQ(response.body, "ok\n");
    ++answers;
  });
  EXPECT_EQ(answers, 0);
  EXPECT_EQ(Get("/version").status, 200);
  while (!backend_.held.empty()) {
    auto done = std::move(backend_.held.front());
    backend_.held.erase(backend_.held.begin());
    done(api::RangeResult());
  }
  EXPECT_EQ(answers, 1);
  EXPECT_EQ(backend_.ranges.size(), 2u);
}

TEST_F(HttpEndpointsTest, VersionAndVarsAreJson) {
  options_.command_line = {"etcd", "--name=\"x\""};
  EXPECT_EQ(Get("/version").body, R"({"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"3.7.0","regent":"0.1.0"})");
  EXPECT_THAT(Get("/version").headers, Contains(Pair("Content-Type", "application/json")));
  EXPECT_THAT(Get("/debug/vars").body,
              HasSubstr("\"cmdline\": [\"etcd\",\"--name=\\\"x\\\"\"],\n\"file_descriptor_limit\": "));
}

TEST_F(HttpEndpointsTest, OtherMethodsAndPathsAreRefusedAsGoDoes) {
  for (const char* path : {"/health", "/livez", "/readyz", "/version", "/debug/vars", "/readyz/non_learner"}) {
    for (const char* method : {"POST", "HEAD", "PUT"}) {
      const HttpResponse answer = Ask(Request(method, path));
      EXPECT_EQ(answer.status, 405) << method << ' ' << path;
      EXPECT_EQ(answer.body, "Method Not Allowed\n");
      EXPECT_THAT(answer.headers, Contains(Pair("Allow", "GET")));
    }
  }
  EXPECT_EQ(Ask(Request("HEAD", "/metrics")).status, 200);
  EXPECT_EQ(Get("/nope").body, "404 page not found\n");
  EXPECT_EQ(Ask(Request("POST", "/v3/kv/put")).status, 404);
}

TEST_F(HttpEndpointsTest, TheMetricsAddressServesMetricsAndHealthAlone) {
  const auto metrics_scope = HttpEndpoints::Scope::kMetrics;
  EXPECT_EQ(Ask(Request("GET", "/metrics"), metrics_scope).status, 200);
  EXPECT_EQ(Ask(Request("GET", "/readyz"), metrics_scope).status, 200);
  EXPECT_EQ(Ask(Request("GET", "/version"), metrics_scope).status, 404);
  EXPECT_EQ(Ask(Request("OPTIONS", "/health"), metrics_scope).status, 405);
}

TEST_F(HttpEndpointsTest, CrossOriginHeadersAreSetForAllowedOrigins) {
  const HttpResponse anybody = Ask(Request("OPTIONS", "/anything"));
  EXPECT_EQ(anybody.status, 200);
  EXPECT_EQ(anybody.body, "");
  EXPECT_THAT(anybody.headers, Contains(Pair("Access-Control-Allow-Origin", "*")));
  EXPECT_THAT(Get("/nope").headers, Contains(Pair("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")));
  options_.cors = {"http://good"};
  endpoints_.reset();
  EXPECT_THAT(Ask(Request("GET", "/version", "Origin: http://good\r\n")).headers,
              Contains(Pair("Access-Control-Allow-Origin", "http://good")));
  EXPECT_EQ(Ask(Request("OPTIONS", "/version", "Origin: http://bad\r\n")).headers.size(), 0u);
}

TEST_F(HttpEndpointsTest, AHostThatIsNotOnTheListIsMisdirected) {
  options_.host_whitelist = {"localhost", "::1"};
  EXPECT_EQ(Get("/version").status, 200);
  HttpRequest request = Request("GET", "/version");
  request.headers[0].second = "[::1]:2379";
  EXPECT_EQ(Ask(request).status, 200);
  request.headers[0].second = "evil.example:2379";
  const HttpResponse refused = Ask(request);
  EXPECT_EQ(refused.status, 421);
  EXPECT_THAT(refused.body, HasSubstr("--host-whitelist \"evil.example\""));
}

TEST_F(HttpEndpointsTest, MetricsAreText) {
  const HttpResponse answer = Get("/metrics");
  EXPECT_THAT(answer.headers,
              Contains(Pair("Content-Type", "text/plain; version=0.0.4; charset=utf-8; escaping=underscores")));
  EXPECT_THAT(answer.body, HasSubstr("\netcd_server_has_leader 0\n"));
}

TEST_F(HttpEndpointsTest, MetricsAreCompressedForClientsThatAskForIt) {
  const std::string plain = Get("/metrics").body;
  for (const char* accepted : {"gzip", "deflate, gzip;q=0.5", "br,gzip"}) {
    const HttpResponse answer = Ask(Request("GET", "/metrics", "Accept-Encoding: " + std::string(accepted) + "\r\n"));
    EXPECT_THAT(answer.headers, Contains(Pair("Content-Encoding", "gzip")));
    EXPECT_LT(answer.body.size(), plain.size() / 4);
    const auto unpacked = GzipDecompress(answer.body, 10 * plain.size());
    ASSERT_TRUE(unpacked.ok()) << unpacked.status();
    EXPECT_THAT(*unpacked, HasSubstr("\netcd_server_has_leader 0\n"));
  }
  for (const char* accepted : {"identity", "gzip;q=0", "gzip; q=0.0, br", ""}) {
    const HttpResponse answer = Ask(Request("GET", "/metrics", "Accept-Encoding: " + std::string(accepted) + "\r\n"));
    EXPECT_THAT(answer.body, HasSubstr("\netcd_server_has_leader 0\n")) << accepted;
  }
}

TEST_F(HttpEndpointsTest, APathThatIsNotCleanIsRedirected) {
  const auto location = [this](const std::string& target) {
    const HttpResponse answer = Ask(Request("POST", target));
    return answer.status == 307 ? answer.headers.at(0).second : std::to_string(answer.status);
  };
  EXPECT_EQ(location("//v3/kv/range"), "/v3/kv/range");
  EXPECT_EQ(location("/x/../health?serializable=true"), "/health?serializable=true");
  EXPECT_EQ(location("/./livez//"), "/livez/");
  EXPECT_EQ(location("/../.."), "/");
  EXPECT_EQ(location("/metrics"), "200");
  EXPECT_EQ(location("/v3"), "404") << "there is no gateway";
}

}  // namespace
}  // namespace regent::server
