// How often the leader creates a snapshot for a member that cannot take it.
#include "server/core/replica/snapshot_sender.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "raft/configuration.h"
#include "tests/sim/scheduler.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_engine.h"
#include "tests/support/memory_snapshots.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using ::testing::AllOf;
using ::testing::Ge;
using ::testing::Le;

constexpr raft::NodeId kMember{2};

class OfferedSnapshots final : public Transport {
 public:
  void Send(std::vector<raft::Message>) override {}
  bool Tell(raft::NodeId, PeerNote note) override {
    if (const auto* offer = std::get_if<SnapshotOffer>(&note)) numbers.push_back(offer->number);
    return true;
  }
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId) const override { return MonotonicTime(); }
  std::optional<uint8_t> CommandFormatOf(raft::NodeId) const override { return std::nullopt; }

  std::vector<uint64_t> numbers;
};

// A state machine that has applied the first configuration, as every member has.
std::unique_ptr<storage::StateMachine> OpenStore(const std::shared_ptr<storage::MemoryDisk>& disk,
                                                 storage::Files& files) {
  auto store = *storage::StateMachine::Open(std::make_shared<storage::MemoryEngine>(disk, 1, &files), {});
  const raft::ConfigurationEntry first{.configuration = {.voters = {{1}, kMember}}, .context = {}};
  const std::vector<raft::Entry> entries = {
      {.index = {1}, .term = {1}, .type = raft::EntryType::kConfiguration, .data = raft::Encode(first)}};
  store->Apply(entries, nullptr);
  return store;
}

TEST(SnapshotSenderTest, AMemberThatGivesUpAtOnceDoesNotKeepTheLeaderBusy) {
  regent::testing::MemoryDisk disk;
  ASSERT_TRUE(disk.CreateFolder(regent::testing::MemorySnapshots::kFolder).ok());
  auto store_disk = std::make_shared<storage::MemoryDisk>();
  const std::unique_ptr<storage::StateMachine> store = OpenStore(store_disk, disk);
  regent::testing::MemorySnapshots snapshots(disk, store_disk, 1);
  OfferedSnapshots offers;
  Metrics metrics;
  sim::Scheduler scheduler(1);
  const auto loop = scheduler.NewLoop("raft"), background = scheduler.NewLoop("pool", {.parallel = true});
  std::optional<SnapshotSender> sender;
  const auto request_again = [&](raft::NodeId peer, raft::Term term, bool, raft::Index) {
    sender->Request({.to = peer, .term = term});  // as the core does, which finds that the member is still behind
  };
  sender.emplace(SnapshotSeams{.raft_loop = *loop,
                               .background = *background,
                               .transport = offers,
                               .metrics = metrics,
                               .snapshots = &snapshots},
                 *store, SnapshotOptions(), 1,
                 SnapshotSender::Events{.applied = [] { return raft::Index{1}; },
                                        .report = request_again,
                                        .hold_log = [](std::optional<raft::Index>) {}});
  sender->Request({.to = kMember, .term = {1}});
  size_t refused = 0;
  for (int i = 0; i < 120; ++i) {
    scheduler.RunFor(milliseconds(100));
    for (; refused < offers.numbers.size(); ++refused) {
      sender->OnEnd(kMember, {.number = offers.numbers[refused], .installed = false});
    }
    sender->Tick();
  }
  EXPECT_THAT(offers.numbers.size(), AllOf(Ge(2u), Le(3u))) << "in twelve seconds";
  loop->Kill();
  background->Kill();
}

// The bytes that are sent for `total` ones, and the time that takes. The receiver repeats its request every second.
std::pair<uint64_t, Duration> SendOverLink(uint64_t total, uint64_t bytes_per_second, Duration round_trip) {
  PiecePace pace(1 << 20);
  MonotonicTime now, link_free;
  uint64_t sent = 0;
  const auto request = [&](uint64_t offset, MonotonicTime at) {
    const uint64_t bytes = std::min<uint64_t>(pace.OnRequest({0, offset}, at), total - offset);
    sent += bytes;
    link_free = std::max(link_free, at) + std::chrono::microseconds(bytes * 1'000'000 / bytes_per_second);
    return bytes;
  };
  for (uint64_t offset = 0; offset < total;) {
    const uint64_t bytes = request(offset, now);
    const MonotonicTime arrival = link_free + round_trip;
    while ((now += std::chrono::seconds(1)) < arrival) request(offset, now);
    now = arrival;
    offset += bytes;
  }
  return {sent, now - MonotonicTime()};
}

TEST(PiecePaceTest, ALinkOfAnyRateCarriesFewDuplicates) {
  for (const uint64_t rate : {4'000, 16'000, 625'000, 100'000'000}) {
    const uint64_t total = 200 * rate;
    const auto [sent, took] = SendOverLink(total, rate, milliseconds(1));
    EXPECT_LE(sent, total + total / 10) << rate;
    EXPECT_LE(took, std::chrono::seconds(240)) << rate;
  }
}

// The size at which the pieces settle. `round_trip` includes the queue of other traffic.
size_t SettledPiece(PiecePace& pace, MonotonicTime& now, uint64_t bytes_per_second, Duration round_trip) {
  size_t bytes = 0;
  for (int i = 0; i < 40; ++i) {
    bytes = pace.OnRequest({0, static_cast<uint64_t>((now - MonotonicTime()).count())}, now);
    now += round_trip + std::chrono::microseconds(bytes * 1'000'000 / bytes_per_second);
  }
  return bytes;
}

TEST(PiecePaceTest, APieceHoldsUpAThinLinkOnlyBriefly) {
  for (const uint64_t rate : {250'000, 1'250'000}) {
    PiecePace pace(1 << 20);
    MonotonicTime now;
    EXPECT_LE(SettledPiece(pace, now, rate, milliseconds(1)), rate / 5) << rate;
  }
}

TEST(PiecePaceTest, OtherTrafficDoesNotKeepThePiecesSmall) {
  PiecePace pace(1 << 20);
  MonotonicTime now;
  SettledPiece(pace, now, 1'250'000, milliseconds(1));
  EXPECT_GE(SettledPiece(pace, now, 1'250'000, milliseconds(800)), 256u << 10);
}

TEST(PiecePaceTest, ALongRoundTripDoesNotKeepThePiecesSmall) {
  EXPECT_LE(SendOverLink(100 << 20, 100'000'000, milliseconds(600)).second, std::chrono::seconds(70));
}

}  // namespace
}  // namespace regent::server
