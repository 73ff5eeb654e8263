// What a leader defers for learners, and what ends that.
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <vector>

#include "tests/raft/bench.h"

namespace regent::raft {
namespace {

constexpr NodeId kLearner{4};

// A leader of three voters and a learner, which all know that entry 1 is committed.
class Learners : public ::testing::Test {
 protected:
  void SetUp() override {
    bench_.BecomeLeader({2});
    bench_.Drain();
    for (const uint64_t id : {2, 3, 4}) bench_.Step(id, 1, AppendAccepted{.match = {1}});
    bench_.Drain();
    bench_.core().SendDeferred();
    bench_.Drain();
  }

  template <typename Body>
  std::vector<Body> SentToLearner() {
    std::vector<Message> sent = bench_.Drain().send;
    std::erase_if(sent, [](const Message& message) { return message.to != kLearner; });
    return Bodies<Body>(sent);
  }

  std::vector<AppendRequest> Commit(NodeId origin = kNobody) {
    bench_.core().Propose(Bytes("write"), origin);
    std::vector<AppendRequest> sent = SentToLearner<AppendRequest>();
    for (const uint64_t id : {2, 3}) bench_.Step(id, 1, AppendAccepted{.match = bench_.core().last_index()});
    std::ranges::copy(SentToLearner<AppendRequest>(), std::back_inserter(sent));
    return sent;
  }

  Bench bench_{{.configuration = MakeConfiguration(3, 1), .options = {.defers_for_learners = true}}};
};

TEST_F(Learners, GetSeveralEntriesAndTheirCommitInOneMessage) {
  EXPECT_FALSE(bench_.core().HasDeferred());
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(Commit().empty());
  ASSERT_TRUE(bench_.core().HasDeferred());
  bench_.core().SendDeferred();
  const std::vector<AppendRequest> sent = SentToLearner<AppendRequest>();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].entries.size(), 5U);
  EXPECT_EQ(sent[0].commit, Index{6});
  EXPECT_FALSE(bench_.core().HasDeferred());
}

TEST_F(Learners, GetTheirEntriesWhileTheLeadersDiskHangs) {
  Commit();
  bench_.core().SendDeferred();
  bench_.core().Propose(Bytes("in the step that hangs"));
  bench_.core().SendDeferred();
  ASSERT_TRUE(bench_.core().TakeOutput().step.has_value());
  bench_.core().Propose(Bytes("behind it"));
  bench_.core().SendDeferred();
  EXPECT_EQ(SentToLearner<AppendRequest>().size(), 1U);
}

TEST_F(Learners, DoNotWaitForTheirOwnWrites) {
  const std::vector<AppendRequest> sent = Commit(kLearner);
  ASSERT_EQ(sent.size(), 2U);
  EXPECT_EQ(sent[0].entries.size(), 1U);
  EXPECT_EQ(sent[1].commit, Index{2});
}

TEST_F(Learners, DoNotWaitForAnElectionTimeoutAfterARead) {
  Commit();
  bench_.Step(kLearner.value, 1, ReadIndexRequest{.round = 1});
  bench_.Drain();
  bench_.Step(2, 1, HeartbeatReply{.context = 1});
  const std::vector<AppendRequest> sent = SentToLearner<AppendRequest>();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].commit, Index{2});
  for (uint32_t tick = 0; tick < CoreOptions().election_ticks; ++tick) {
    EXPECT_FALSE(Commit().empty());
    bench_.core().Tick();
  }
  EXPECT_TRUE(Commit().empty());
}

TEST_F(Learners, DoNotWaitForAConfiguration) {
  bench_.core().ProposeConfiguration({.target = MakeConfiguration(3, 2), .expected = {}, .context = {}});
  EXPECT_EQ(SentToLearner<AppendRequest>().size(), 1U);
}

TEST_F(Learners, TakeNoPartInTheRoundOfARead) {
  ASSERT_TRUE(bench_.core().ReadIndex({5}));
  EXPECT_TRUE(SentToLearner<Heartbeat>().empty());
  bench_.core().Tick();
  EXPECT_EQ(SentToLearner<Heartbeat>().size(), 1U);
}

}  // namespace
}  // namespace regent::raft
