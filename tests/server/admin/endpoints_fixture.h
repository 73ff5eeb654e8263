// The HTTP paths for operators on a fake cluster that follows the changes, under virtual time.
#pragma once

#include <gtest/gtest.h>

#include <optional>

#include "server/admin/control_endpoints.h"
#include "tests/server/admin/clusters.h"
#include "tests/server/admin/fake_control.h"
#include "tests/sim/scheduler.h"

namespace regent::server {

inline HttpRequest Request(const std::string& method, const std::string& target, const std::string& headers = "") {
  const auto parsed =
      ParseHttpHead(method + " " + target + " HTTP/1.1\r\nHost: regent\r\n" + headers + "\r\n", HttpLimits());
  return std::get<HttpHead>(parsed).request;
}

class ControlEndpointsTest : public ::testing::Test {
 protected:
  ControlEndpointsTest() { endpoints_.AddTo(routes_); }

  void Ask(const HttpRequest& request) {
    response_.reset();
    routes_.Handle(Routes::Asker::kOperator, request,
                   [this](HttpResponse response) { response_ = std::move(response); });
  }
  // Waits for the response in virtual time. Returns the exit code and the body: "0 n1 has …".
  std::string Get(const std::string& target) { return AskFor("GET", target); }
  std::string Post(const std::string& target) { return AskFor("POST", target); }
  std::string AskFor(const std::string& method, const std::string& target) {
    Ask(Request(method, target));
    scheduler_.RunFor(std::chrono::minutes(5));
    return response_ ? Shown(*response_) : "no response";
  }
  static std::string Shown(const HttpResponse& response) {
    for (const auto& [name, value] : response.headers) {
      if (name == "Regent-Exit") return value + " " + response.body;
    }
    return std::to_string(response.status) + " " + response.body;
  }

  FakeControl control_{Replaced()};
  FakeBackups backups_;
  sim::Scheduler scheduler_{1};
  std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("calls");
  ControlEndpoints endpoints_{control_, *loop_, [] { return static_cast<double>(kNow); },
                              [this](auto done) {
                                ++recoveries_;
                                done(absl::OkStatus());
                              },
                              &backups_};
  Routes routes_;
  std::optional<HttpResponse> response_;
  int recoveries_ = 0;
};

}  // namespace regent::server
