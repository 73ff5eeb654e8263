// Members find one whose data differs, and never take a member for different that only lags behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/contract/errors.h"
#include "server/healing/repair/different_members.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// ---- the decision --------------------------------------------------------------------------------------------------

struct Judgement {
  std::string name;
  size_t members;
  HashAnswers answers;
  std::set<uint64_t> different;
};

HashAnswer Hash(uint32_t hash, int64_t compacted = 5, int64_t revision = 10) {
  return {.hash = hash, .compacted = compacted, .revision = revision};
}

constexpr HashAnswer kLacks{.hash = HashAnswer::kLackingHash, .compacted = 5, .revision = 9};
constexpr NewestRevisions kNewest{.revision = 10, .compacted = 5};

const std::vector<Judgement>& Judgements() {
  static const std::vector<Judgement> kJudgements = {
      {"equal data", 3, {{1, Hash(7)}, {2, Hash(7)}, {3, Hash(7)}}, {}},
      {"one member has other data", 3, {{1, Hash(7)}, {2, Hash(8)}, {3, Hash(7)}}, {2}},
      {"two of five members have other data",
       5,
       {{1, Hash(7)}, {2, Hash(8)}, {3, Hash(7)}, {4, Hash(9)}, {5, Hash(7)}},
       {2, 4}},
      {"two members cannot tell who is right", 2, {{1, Hash(7)}, {2, Hash(8)}}, {kWholeCluster}},
      {"two of three answers cannot, either", 3, {{1, Hash(7)}, {2, Hash(8)}}, {kWholeCluster}},
      {"a majority of the answers is too little", 5, {{1, Hash(7)}, {2, Hash(8)}, {3, Hash(7)}}, {kWholeCluster}},
      {"a compaction in the meantime", 3, {{1, Hash(7, 4)}, {2, Hash(8, 5)}, {3, Hash(7, 4)}}, {}},
      {"a member is ahead of the leader", 3, {{1, Hash(7)}, {2, Hash(7, 5, 11)}, {3, Hash(7)}}, {2}},
      {"a member has compacted more than the leader", 3, {{1, Hash(7)}, {2, Hash(8, 6)}, {3, Hash(7)}}, {2}},
      {"all others are ahead of the leader", 3, {{1, Hash(7)}, {2, Hash(7, 5, 11)}, {3, Hash(7, 5, 11)}}, {1}},
      {"a member lacks the revision", 3, {{1, Hash(7)}, {2, kLacks}, {3, Hash(7)}}, {2}},
      {"members that lack it are no majority", 3, {{1, Hash(7)}, {2, kLacks}, {3, kLacks}}, {kWholeCluster}},
      {"a member that cannot answer", 3, {{1, Hash(7)}, {2, {.outcome = HashAnswer::Outcome::kFailed}}}, {}},
  };
  return kJudgements;
}

int CountWrongJudgements(const NodeMutants& mutants) {
  int wrong = 0;
  for (const Judgement& judgement : Judgements()) {
    const bool right =
        FindDifferentMembers(judgement.answers, judgement.members, kNewest, mutants) == judgement.different;
    wrong += right ? 0 : 1;
  }
  return wrong;
}

TEST(DifferentMembersTest, TheMajorityDecides) {
  for (const Judgement& judgement : Judgements()) {
    EXPECT_EQ(FindDifferentMembers(judgement.answers, judgement.members, kNewest), judgement.different)
        << judgement.name;
  }
  EXPECT_GT(CountWrongJudgements({.compare_across_compactions = true}), 0) << "the planted bug is not found";
}

TEST(DifferentMembersTest, OnlyASingleMemberAgainstAMajorityOfTheVotersIsOutvoted) {
  const std::vector<raft::NodeId> three = {{1}, {2}, {3}};
  const auto outvoted = [](const HashAnswers& answers, const std::vector<raft::NodeId>& voters) {
    return FindOutvotedMember(answers, voters, kNewest).value_or(0);
  };
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, Hash(8)}, {3, Hash(7)}}, three), 2u);
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, Hash(7)}, {4, Hash(8)}}, three), 4u);
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, Hash(8)}, {4, Hash(7)}}, three), 0u) << "a standby is no witness";
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, Hash(8)}, {3, Hash(7)}, {4, Hash(9)}}, three), 0u);
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, kLacks}, {3, Hash(7)}}, three), 2u);
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, kLacks}, {3, kLacks}}, three), 0u);
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, Hash(8)}}, {{1}}), 0u);
  EXPECT_EQ(outvoted({{1, Hash(7)}, {2, Hash(8)}, {3, Hash(7)}}, {{1}, {2}, {3}, {4}, {5}}), 0u);
}

// ---- in a cluster --------------------------------------------------------------------------------------------------

class DataComparisonTest : public ::testing::Test {
 protected:
  void Begin(const ComparisonOptions& comparison) {
    cluster_.emplace(3, [this, comparison](NodeOptions& options) {
      options.comparison = comparison;
      options.on_fatal = [this, id = options.member_id](const std::string& why) { ended_[id] = why; };
    });
    begun_ = cluster_->now();
    ASSERT_TRUE(cluster_->Put(cluster_->AwaitLeader(), "key", "before").ok());
    cluster_->RunFor(seconds(1));
  }
  std::vector<api::AlarmMember> Alarms() { return cluster_->store(cluster_->AwaitLeader()).Alarms(); }
  bool AwaitAlarm(uint64_t id) {
    const std::vector<api::AlarmMember> expected = {{id, api::AlarmType::kCorrupt}};
    const storage::StateMachine& store = cluster_->store(cluster_->AwaitLeader());
    return cluster_->RunUntil([&] { return store.Alarms() == expected; }, seconds(10));
  }
  // Runs until this time after the start of the members, which count their intervals from there.
  void RunTo(Duration time) { cluster_->RunFor(begun_ + time - cluster_->now()); }
  // How often the member has read all its data.
  uint64_t CountHashes(uint64_t id) {
    const Histogram& took = cluster_->metrics(id).mvcc_hash_rev_duration_seconds;
    uint64_t count = 0;
    for (size_t i = 0; i <= took.upper_bounds().size(); ++i) count += took.bucket(i);
    return count;
  }
  // Less than the time that a member gets for its answer.
  bool AwaitServing(uint64_t id) {
    return cluster_->RunUntil([&] { return cluster_->ServesClients(id); }, seconds(6));
  }

  std::map<uint64_t, std::string> ended_;  // by member: why its process ended
  std::optional<VirtualCluster> cluster_;
  MonotonicTime begun_;
};

TEST_F(DataComparisonTest, AFollowerThatDiffersGetsTheAlarmAndCanBeRemovedMeanwhile) {
  Begin({.interval = seconds(2)});
  const uint64_t follower = cluster_->AnyFollower();
  cluster_->RunFor(seconds(5));
  EXPECT_THAT(Alarms(), IsEmpty());
  cluster_->RestartWithDamage(follower, "before", "beform");
  ASSERT_TRUE(AwaitAlarm(follower));
  const uint64_t leader = cluster_->leader();
  EXPECT_EQ(cluster_->Put(leader, "key", "after"), api::ErrCorrupt());
  cluster_->RunFor(seconds(6));  // the other members count as healthy once they have been connected for 5 s
  ASSERT_TRUE(cluster_->Propose(leader, api::MemberRemoveRequest{.id = follower}).ok());
  cluster_->Crash(follower);
  const api::AlarmRequest disarm{
      .action = api::AlarmAction::kDeactivate, .member_id = follower, .alarm = api::AlarmType::kCorrupt};
  ASSERT_TRUE(cluster_->Propose(leader, disarm).ok());
  EXPECT_TRUE(cluster_->Put(leader, "key", "after").ok());
  cluster_->RunFor(seconds(5));
  EXPECT_THAT(Alarms(), IsEmpty());
}

TEST_F(DataComparisonTest, AMemberThatStaysAtALowerRevisionDiffers) {
  Begin({.interval = seconds(8)});
  const uint64_t follower = cluster_->AnyFollower(), leader = cluster_->leader();
  cluster_->RestartWithDamage(follower, "before", "beform");
  const api::TxnRequest replace{.compare = {{.target = api::Compare::Target::kValue, .key = "key", .value = "before"}},
                                .success = {api::PutRequest{.key = "key", .value = "after"}}};
  ASSERT_TRUE(cluster_->Propose(leader, replace).ok());
  EXPECT_TRUE(AwaitAlarm(follower));
  EXPECT_LT(cluster_->store(follower).view()->revision(), cluster_->store(leader).view()->revision());
}

TEST_F(DataComparisonTest, ALeaderThatDiffersGetsTheAlarmAndStopsLeading) {
  Begin({.interval = seconds(5)});
  const uint64_t different = cluster_->AnyFollower();
  cluster_->RestartWithDamage(different, "before", "beform");
  (void)cluster_->Await<std::monostate>([&](api::Done<std::monostate> done) {
    cluster_->node(cluster_->AwaitLeader()).MoveLeader(different, std::move(done));
  });
  ASSERT_EQ(cluster_->leader(), different);
  ASSERT_TRUE(AwaitAlarm(different));
  EXPECT_TRUE(cluster_->RunUntil([&] { return cluster_->leader() != different; }, seconds(5)));
}

TEST_F(DataComparisonTest, MembersAreComparedAfterACompaction) {
  Begin({.compaction_interval = seconds(1)});
  const uint64_t follower = cluster_->AnyFollower();
  cluster_->RestartWithDamage(follower, "before", "beform");
  cluster_->RunFor(seconds(5));
  EXPECT_THAT(Alarms(), IsEmpty()) << "there was no compaction";
  ASSERT_TRUE(cluster_->Propose(cluster_->leader(), api::CompactionRequest{.revision = {2}}).ok());
  EXPECT_TRUE(AwaitAlarm(follower));
}

TEST_F(DataComparisonTest, AMemberThatDiffersDoesNotServeClients) {
  Begin({.at_start = true});
  const uint64_t follower = cluster_->AnyFollower();
  cluster_->RestartWithDamage(follower, "before", "beform");
  cluster_->RunFor(seconds(5));
  EXPECT_FALSE(cluster_->ServesClients(follower));
  EXPECT_THAT(ended_[follower], HasSubstr(std::to_string(follower) + " found data inconsistency with peers"));
  EXPECT_THAT(ended_[follower], HasSubstr("most members have other data: remove this member"));
  // The others start again, although they differ from this member, too.
  const uint64_t other = 6 - follower - cluster_->leader();
  cluster_->Crash(other);
  cluster_->Restart(other);
  EXPECT_TRUE(AwaitServing(other));
}

TEST_F(DataComparisonTest, WithoutAMajorityNoMemberThatFindsADifferenceStarts) {
  Begin({.at_start = true});
  const uint64_t different = cluster_->AnyFollower(), other = 6 - different - cluster_->leader();
  cluster_->Crash(other);
  cluster_->RestartWithDamage(different, "before", "beform");
  cluster_->RunFor(seconds(10));
  EXPECT_FALSE(cluster_->ServesClients(different));
  EXPECT_THAT(ended_[different], HasSubstr("too few members answer"));
}

TEST_F(DataComparisonTest, AStartWaitsOnlyBrieflyForMembersThatAreDown) {
  Begin({.at_start = true});
  const uint64_t follower = cluster_->AnyFollower(), down = 6 - follower - cluster_->leader();
  cluster_->Crash(down);
  cluster_->Crash(follower);
  cluster_->Restart(follower);
  EXPECT_TRUE(AwaitServing(follower));
  for (uint64_t id = 1; id <= 3; ++id) {
    if (cluster_->up(id)) cluster_->Crash(id);
  }
  for (uint64_t id = 1; id <= 3; ++id) cluster_->Restart(id);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_TRUE(AwaitServing(id)) << id;
  EXPECT_THAT(ended_, IsEmpty());
}

// Otherwise, the member would serve clients without a comparison.
TEST_F(DataComparisonTest, AStartIsComparedAgainIfItsRevisionIsCompactedMeanwhile) {
  Begin({.at_start = true});
  const uint64_t follower = cluster_->AnyFollower(), leader = cluster_->leader();
  cluster_->RestartWithDamage(follower, "before", "beform");
  cluster_->StallBackground(follower, seconds(3));
  ASSERT_TRUE(cluster_->RunUntil([&] { return cluster_->node(follower).ready(); }, seconds(2)));
  cluster_->RunFor(milliseconds(100));
  const absl::StatusOr<api::WriteResult> put =
      cluster_->Propose(leader, api::PutRequest{.key = "other", .value = "value"});
  ASSERT_TRUE(put.ok()) << put.status();
  const api::Revision revision = std::get<api::PutResult>(*put).revision;
  ASSERT_TRUE(cluster_->Propose(leader, api::CompactionRequest{.revision = revision}).ok());
  EXPECT_TRUE(cluster_->RunUntil([&] { return ended_.contains(follower); }, seconds(15)));
  EXPECT_FALSE(cluster_->ServesClients(follower));
}

TEST_F(DataComparisonTest, MembersThatStartTogetherReadTheirDataOnce) {
  Begin({.at_start = true});
  std::map<uint64_t, uint64_t> before;
  for (uint64_t id = 1; id <= 3; ++id) cluster_->Crash(id);
  for (uint64_t id = 1; id <= 3; ++id) {
    before[id] = CountHashes(id);
    cluster_->Restart(id);
    cluster_->StallBackground(id, seconds(8));
  }
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_TRUE(cluster_->RunUntil([&] { return cluster_->ServesClients(id); }, seconds(15))) << id;
  }
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(CountHashes(id) - before[id], 1u) << id;
}

TEST_F(DataComparisonTest, AMemberWithASlowDiskDoesNotWorkOnQuestionsThatWereGivenUp) {
  Begin({.interval = seconds(1)});
  const uint64_t slow = cluster_->AnyFollower(), before = CountHashes(slow);
  cluster_->StallBackground(slow, seconds(60));  // the leader gives up every 8 s
  cluster_->RunFor(milliseconds(60'500));
  EXPECT_GE(CountHashes(slow) - before, 1u);
  EXPECT_LE(CountHashes(slow) - before, 2u);
}

TEST_F(DataComparisonTest, ComparisonsTakeAtMostATenthOfTheTime) {
  Begin({.interval = seconds(1)});
  const uint64_t leader = cluster_->leader();
  cluster_->StallBackground(leader, seconds(10));
  cluster_->RunFor(seconds(20));
  const uint64_t hashes = CountHashes(leader);
  cluster_->RunFor(seconds(60));
  EXPECT_EQ(CountHashes(leader), hashes);
  cluster_->RunFor(seconds(40));
  EXPECT_GT(CountHashes(leader), hashes);
}

TEST_F(DataComparisonTest, AMemberThatIsRemovedDuringAComparisonGetsNoAlarm) {
  Begin({.interval = seconds(15)});
  const uint64_t leader = cluster_->leader(), different = cluster_->AnyFollower(), slow = 6 - different - leader;
  cluster_->RestartWithDamage(different, "before", "beform");
  RunTo(seconds(14));
  cluster_->StallBackground(slow, seconds(4));
  RunTo(seconds(16));  // only the slow member has not answered
  ASSERT_TRUE(cluster_->Propose(leader, api::MemberRemoveRequest{.id = different}).ok());
  cluster_->Crash(different);
  RunTo(seconds(25));
  EXPECT_THAT(Alarms(), IsEmpty());
  EXPECT_TRUE(cluster_->Put(leader, "key", "after").ok());
}

TEST_F(DataComparisonTest, AMemberThatRestartsDuringAComparisonIsAskedAgain) {
  Begin({.interval = seconds(15)});
  const uint64_t different = cluster_->AnyFollower(), slow = 6 - different - cluster_->leader();
  cluster_->RestartWithDamage(different, "before", "beform");
  RunTo(milliseconds(14'500));
  for (const uint64_t id : {different, slow}) cluster_->StallBackground(id, seconds(3));
  RunTo(milliseconds(15'500));
  cluster_->Crash(different);
  cluster_->RunFor(milliseconds(300));
  cluster_->Restart(different);
  EXPECT_TRUE(AwaitAlarm(different));  // the next comparison begins later
}

TEST_F(DataComparisonTest, WritesCompactionsAndSlowMembersCauseNoAlarm) {
  Begin({.interval = milliseconds(300), .compaction_interval = milliseconds(100), .at_start = true});
  const uint64_t slow = cluster_->AnyFollower();
  for (int i = 0; i < 200; ++i) {
    const absl::StatusOr<api::WriteResult> put =
        cluster_->Propose(cluster_->leader(), api::PutRequest{.key = "key", .value = std::to_string(i)});
    ASSERT_TRUE(put.ok()) << put.status();
    const int64_t revision = std::get<api::PutResult>(*put).revision.value;
    if (i % 5 == 0) {
      ASSERT_TRUE(cluster_->Propose(cluster_->leader(), api::CompactionRequest{.revision = {revision - 2}}).ok());
    }
    if (i % 20 == 0) cluster_->Pause(slow, milliseconds(700));
    cluster_->RunFor(milliseconds(50));
  }
  EXPECT_THAT(Alarms(), IsEmpty());
  EXPECT_THAT(ended_, IsEmpty());
}

}  // namespace
}  // namespace regent::server
