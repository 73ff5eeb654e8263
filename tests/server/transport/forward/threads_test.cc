// Forwarding on real threads, for ThreadSanitizer, which cannot follow gRPC. Members fail and clients cancel at any moment.
#include <gtest/gtest.h>

#include <random>
#include <thread>

#include "api/contract/errors.h"
#include "api/service/service_context.h"
#include "server/base/runtime/pool.h"
#include "server/base/runtime/thread_loop.h"
#include "server/transport/forward/detour.h"
#include "server/transport/forward/spare_wire.h"

namespace regent::server {
namespace {

constexpr Duration kElectionTimeout = std::chrono::milliseconds(200);

class FlakyChannel final : public Channel {
 public:
  FlakyChannel(Loop& loop, std::vector<ListedMember> members) : loop_(loop), members_(std::move(members)) {}

  bool is_connected() const override { return true; }
  MonotonicTime heard() const override { return loop_.Now(); }
  void Ping() override {}
  bool IsListening() override { return true; }
  Cancel Unary(const CallHeader& header, std::string_view, api::Done<api::WireMessage> done) override {
    const uint64_t number = ++calls_;
    const bool is_report = header.path == kReportPath;
    const SpareAnswer answer{.serves = number % 5 != 0, .members = members_, .applied = number};
    loop_.Post([=, done = std::move(done)]() mutable {
      if (!is_report && number % 7 == 0) return done(api::ErrTimeoutDueToConnectionLost());
      done(api::WireMessage{std::make_shared<const std::string>(is_report ? EncodeSpareAnswer(answer) : "response")});
    });
    return [] {};
  }
  std::unique_ptr<api::StreamHandler> Stream(const CallHeader&, std::shared_ptr<api::Call> receiver) override {
    loop_.Post([receiver = std::move(receiver)] { receiver->Finish(api::ErrStopped()); });
    return api::IgnoringHandler();
  }
  void Abort(Calls) override {}

 private:
  Loop& loop_;
  const std::vector<ListedMember> members_;
  std::atomic<uint64_t> calls_{0};
};

struct CountingCall final : api::Call {
  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return MonotonicTime::max(); }
  size_t unsent_bytes() const override { return 0; }
  bool is_cancelled() const override { return has_gone; }
  void Send(api::WireMessage) override { ++responses; }
  void Finish(absl::Status) override { ++finishes; }

  std::atomic<bool> has_gone{false};
  std::atomic<int> responses{0}, finishes{0};
};

TEST(ForwardingThreads, EachCallEndsExactlyOnce) {
  const std::vector<ListedMember> members = {{.id = 1, .key = "1", .peer_urls = {"https://127.0.0.1:1"}},
                                             {.id = 2, .key = "2", .peer_urls = {"https://127.0.0.1:2"}}};
  ThreadLoop loop{{.name = "forwarding"}};
  Pool network{"network", 2};
  Upstream upstream{loop, {.call_bytes_max = 16 * Upstream::kCallBytes}};
  const auto open = [&](const SocketAddress&, const std::string&, Duration) {
    return std::make_shared<FlakyChannel>(network, members);
  };
  const MemberLinks::Options links{
      .members = members, .election_timeout = kElectionTimeout, .describe = [] { return SpareReport(); }};
  Detour detour{{.forwarder = {loop, upstream, open, kElectionTimeout, 1},
                 .links = [&] { return MemberLinks::Options(links); },
                 .set_clients_ahead = [](bool) {},
                 .catch_up = [](api::StatusDone done) { done(absl::OkStatus()); }}};
  const auto own = [](const std::shared_ptr<api::Call>& call, std::string_view) { call->Finish(absl::OkStatus()); };
  const std::vector<api::Method> methods =
      detour.Wrap({{.path = "/etcdserverpb.KV/Put", .unary = own},
                   {.path = "/etcdserverpb.KV/Range", .unary = own},
                   {.path = "/etcdserverpb.Watch/Watch", .kind = api::Method::Kind::kStream, .stream = [](const auto&) {
                      return api::IgnoringHandler();
                    }}});
  std::array<std::vector<std::shared_ptr<CountingCall>>, 3> calls;
  std::atomic<int> forwarded{0};
  const auto client = [&](size_t number) {
    for (std::mt19937 random(number); forwarded < 1000; std::this_thread::sleep_for(std::chrono::microseconds(300))) {
      if (random() % 100 == 0) detour.OnSlowDisk(random() % 4 != 0);
      const std::unique_ptr<api::StreamHandler> watch = methods[2].stream(std::make_shared<CountingCall>());
      watch->OnMessage("request");
      if (!calls[number].empty()) forwarded += calls[number].back()->responses;
      const auto call = calls[number].emplace_back(std::make_shared<CountingCall>());
      methods[random() % 2].unary(call,
                                  "\x0a\x01"
                                  "a\x12\x01z");
      call->has_gone = random() % 10 == 0;
      watch->OnDone();
    }
  };
  for (std::array<std::thread, 3> threads{std::thread(client, 0), std::thread(client, 1), std::thread(client, 2)};
       std::thread & thread : threads)
    thread.join();
  loop.Stop();
  detour.Stop();
  network.Stop();
  for (const auto& of_client : calls) {
    EXPECT_TRUE(
        std::ranges::all_of(of_client, [](const auto& call) { return call->finishes == 1 && call->responses <= 1; }));
  }
}

}  // namespace
}  // namespace regent::server
