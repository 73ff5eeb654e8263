// Tests how the HTTP/2 engine spreads its connections over several threads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <random>
#include <sstream>
#include <thread>

#include "server/base/runtime/clock.h"
#include "server/transport/grpc/h2_balance.h"
#include "tests/server/transport/grpc/rpc_h2_fixture.h"

namespace regent::server {
namespace {

using ::testing::ElementsAre;
using ::testing::FieldsAre;
using ::testing::IsEmpty;

TEST(ChooseMoves, SpreadsBusyConnectionsOverTheIdleThreads) {
  EXPECT_THAT(ChooseMoves({0, 1, 0.1}, 1, {{7, 25}, {8, 40}, {9, 35}, {10, 0}}),
              ElementsAre(FieldsAre(8, 0, 0.4), FieldsAre(7, 2, 0.25)));  // leaves 0.4, 0.35 and 0.35
}

TEST(ChooseMoves, MovesNothingWithoutAGain) {
  EXPECT_THAT(ChooseMoves({1, 0}, 0, {{1, 100}}), IsEmpty()) << "the load would only change its thread";
  EXPECT_THAT(ChooseMoves({0.15, 0}, 0, {{1, 5}, {2, 5}}), IsEmpty());
  EXPECT_THAT(ChooseMoves({1, 0.9}, 0, {{1, 1}, {2, 99}}), IsEmpty());
  EXPECT_THAT(ChooseMoves({1, 0}, 0, {}), IsEmpty());
}

TEST(ChooseMoves, MovesOnlySomeOfManyConnectionsInOneTurn) {
  EXPECT_EQ(ChooseMoves({1, 0}, 0, std::vector<ConnectionWork>(10'000, {.work = 1})).size(), 256U);
}

TEST(ChooseMoves, ASteadyLoadComesToRestAndIsSpread) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    std::mt19937_64 random(seed);
    const size_t threads = 2 + random() % 15;
    std::vector<uint64_t> work(1 + random() % 40);  // in thousandths of a core
    for (uint64_t& one : work) one = random() % (random() % 4 == 0 ? 500 : 30);
    std::vector<size_t> thread_of(work.size(), 0);
    std::vector<double> loads(threads);
    for (const uint64_t one : work) loads[0] += static_cast<double>(one) / 1000;
    size_t turns = 0;
    for (size_t own = 0, resting = 0; resting < threads; own = (own + 1) % threads) {
      ASSERT_LT(++turns, 20 * threads) << "seed " << seed;
      std::vector<ConnectionWork> connections;
      for (size_t i = 0; i < work.size(); ++i) {
        if (thread_of[i] == own) connections.push_back({i, work[i]});
      }
      const std::vector<ConnectionMove> moves = ChooseMoves(loads, own, connections);
      resting = moves.empty() ? resting + 1 : 0;
      for (const ConnectionMove& move : moves) {
        thread_of[move.connection] = move.to;
        loads[own] -= move.load;
        loads[move.to] += move.load;
      }
    }
    const double gap = std::ranges::max(loads) - std::ranges::min(loads);
    EXPECT_LE(gap, std::max(kLoadGapMin, 1.5 * static_cast<double>(std::ranges::max(work)) / 1000)) << "seed " << seed;
  }
}

class H2BalanceTest : public H2EngineTest {
 protected:
  // The method keeps its thread busy for a millisecond, and answers with the thread's ID.
  H2BalanceTest() {
    options_.balance_interval = std::chrono::milliseconds(10);
    extra_methods_ = {
        {"/test.Echo/Work", api::Method::Kind::kUnary, [](const std::shared_ptr<api::Call>& call, std::string_view) {
           std::this_thread::sleep_for(std::chrono::milliseconds(1));
           call->Send({Shared((std::ostringstream() << std::this_thread::get_id()).str())});
           call->Finish(absl::OkStatus());
         }}};
  }

  // Returns the thread that has served each client.
  static std::vector<std::string> Work(const std::vector<H2TestClient*>& clients) {
    std::vector<int32_t> calls;
    for (H2TestClient* client : clients) {
      calls.push_back(client->Call("/test.Echo/Work", ""));
      client->Pump({});
    }
    std::vector<std::string> threads;
    for (size_t i = 0; i < clients.size(); ++i) {
      EXPECT_TRUE(clients[i]->AwaitClosed(calls[i]));
      threads.push_back(clients[i]->stream(calls[i]).in);
    }
    return threads;
  }
  static bool IsOver(MonotonicTime begun) { return HasFailure() || SteadyNow() - begun > std::chrono::minutes(2); }
};

TEST_F(H2BalanceTest, TwoBusyConnectionsDoNotStayOnOneThread) {
  options_.threads = 2;
  Start();
  // On a busy machine, a connection may move even before its first call. The test then begins with new connections.
  for (const MonotonicTime begun = SteadyNow(); !IsOver(begun);) {
    H2TestClient first(Connect()), idle(Connect()), third(Connect());
    std::vector<std::string> threads = Work({&first, &third});
    if (threads[0] != threads[1]) continue;
    while (threads[0] == threads[1] && !IsOver(begun)) threads = Work({&first, &third});
    EXPECT_NE(threads[0], threads[1]);
    return;
  }
  FAIL() << "the first and the third connection never begin on one thread";
}

// Another thread writes to a stream of each connection all the time, while the load wanders between the connections.
TEST_F(H2BalanceTest, MovesLoseAndReorderNoMessage) {
  constexpr size_t kClients = 6, kMoves = 30;
  std::array<std::atomic<api::Call*>, kClients> calls{};
  std::array<std::shared_ptr<api::Call>, kClients> owned;
  std::atomic<size_t> opened{0};
  extra_methods_.push_back(
      {"/test.Echo/Feed", api::Method::Kind::kStream, nullptr, [&](std::shared_ptr<api::Call> call) {
         owned[opened] = call;
         calls[opened++] = call.get();
         return service_.Methods().back().stream(std::move(call));
       }});
  options_.threads = 3;
  Start();
  std::deque<H2TestClient> clients;
  std::vector<int32_t> streams;
  for (size_t i = 0; i < kClients; ++i) {
    streams.push_back(clients.emplace_back(Connect(), 1 << 30).Open(GrpcHeaders("/test.Echo/Feed")));
    ASSERT_TRUE(clients[i].PumpUntil([&] { return calls[i].load() != nullptr; }));
  }
  std::atomic<bool> stops{false};
  std::string expected;
  std::thread feeder([&] {
    for (int number = 0; !stops.load(); ++number) {
      const auto encode = [number] { return api::WireMessage{Shared(std::to_string(number))}; };
      for (const auto& call : calls)
        number % 3 == 0 ? call.load()->Send(encode()) : call.load()->SendLater(100, encode);
      expected += GrpcMessage(std::to_string(number));
      std::this_thread::sleep_for(std::chrono::microseconds(100));
    }
  });
  std::mt19937 random(1);
  std::array<std::string, kClients> thread_of;
  size_t moves = 0;
  for (const MonotonicTime begun = SteadyNow(); moves < kMoves && !IsOver(begun);) {
    const size_t one = random() % kClients, other = (one + 1 + random() % (kClients - 1)) % kClients;
    for (int i = 0; i < 15; ++i) {
      const std::vector<std::string> threads = Work({&clients[one], &clients[other]});
      for (const auto& [client, thread] : {std::pair(one, threads[0]), std::pair(other, threads[1])}) {
        const std::string before = std::exchange(thread_of[client], thread);
        moves += !before.empty() && before != thread ? 1 : 0;
      }
    }
  }
  stops.store(true);
  feeder.join();
  EXPECT_GE(moves, kMoves);
  for (size_t i = 0; i < kClients; ++i) {
    EXPECT_TRUE(clients[i].PumpUntil([&] { return owned[i]->unsent_bytes() == 0; })) << "an estimate has remained";
    owned[i]->Finish(absl::OkStatus());
    EXPECT_TRUE(clients[i].AwaitClosed(streams[i]));
    EXPECT_TRUE(clients[i].stream(streams[i]).in == expected) << "client " << i;
  }
  Shutdown();
}

}  // namespace
}  // namespace regent::server
