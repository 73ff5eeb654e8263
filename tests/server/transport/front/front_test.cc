// The front as a whole, with a listener on the loopback address.
#include "server/transport/front/front.h"

#include <gtest/gtest.h>

#include "server/base/runtime/thread_loop.h"
#include "tests/server/transport/grpc/rpc_fake_backend.h"
#include "tests/server/transport/grpc/rpc_h2_client.h"
#include "tests/server/transport/grpc/rpc_test_service.h"

namespace regent::server {
namespace {

// A client whose call fails in the shutdown must not repeat it on the same connection.
TEST(FrontTest, SendsGoAwayWhenItStopsAcceptingAndKeepsTheCallsInProgress) {
  const Settings settings;
  Metrics metrics;
  TestService service;
  FakeBackend health;
  ThreadLoop calls({.name = "calls"});
  ListenAddress address;
  address.host = "127.0.0.1";
  const std::unique_ptr<Front> front = Front::Open(settings,
                                                   {.methods = service.Methods(),
                                                    .health = health,
                                                    .calls = calls,
                                                    .client_addresses = {address},
                                                    .response_memory = std::make_shared<ResponseMemory>(),
                                                    .request_memory = std::make_shared<RequestMemory>()},
                                                   metrics)
                                           .value();
  front->ServeClients();
  H2TestClient client(BeginConnect(front->client_addresses().front()).value());
  const int32_t id = client.Call("/test.Echo/Hold", "x");
  EXPECT_TRUE(client.PumpUntil([&] { return service.Holds("x"); }));
  EXPECT_FALSE(client.goaway().has_value());

  front->StopAccepting();
  EXPECT_TRUE(client.PumpUntil([&] { return client.goaway().has_value(); }));
  EXPECT_FALSE(client.stream(id).closed);

  front->Shutdown();
  EXPECT_TRUE(client.AwaitClosed(id));
}

}  // namespace
}  // namespace regent::server
