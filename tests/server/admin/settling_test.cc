// `regent init` waits until its node is settled. By then, the status must not say that healing is off.
#include <gtest/gtest.h>

#include "server/admin/control_endpoints.h"
#include "tests/server/admin/clusters.h"
#include "tests/server/admin/fake_control.h"
#include "tests/sim/scheduler.h"

namespace regent::server {
namespace {

TEST(SettlingTest, ANewClusterWaitsAMomentForHealing) {
  for (const bool heals : {true, false}) {
    FakeControl control(OneNode());
    control.on_read = [&] { control.status.healing = heals && control.reads > 2; };
    sim::Scheduler scheduler(1);
    const auto loop = scheduler.NewLoop("calls");
    ControlEndpoints endpoints(
        control, *loop, [] { return 0.0; }, nullptr, nullptr);
    HttpResponse response;
    Routes routes;
    endpoints.AddTo(routes);
    routes.Handle(Routes::Asker::kOperator,
                  {.method = "GET", .path = "/status", .query = {{"wait", "settled"}, {"timeout", "1s"}}},
                  [&](HttpResponse got) { response = std::move(got); });
    scheduler.RunFor(std::chrono::seconds(2));
    ASSERT_FALSE(response.headers.empty());
    EXPECT_EQ(response.headers.back().second, "0");
    EXPECT_NE(response.body.contains("Healing: off"), heals);
  }
}

}  // namespace
}  // namespace regent::server
