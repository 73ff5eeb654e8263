// Bugs of other clusters in the comparison of data and in the list of members. tests/regress/table describes each number.
#include <gtest/gtest.h>

#include <chrono>
#include <iterator>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "raft/configuration.h"
#include "tests/regress/planted_bug.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using Roles = std::map<uint64_t, bool>;  // by ID: is it a learner?

TEST(ComparisonRegression, RK19_OneChangedValueIsFoundWhileAnotherMemberIsAwayOrSlow) {
  for (const bool is_away : {true, false}) {
    VirtualCluster cluster(5, [](NodeOptions& options) {
      options.comparison.interval = std::chrono::seconds(10);
      options.mutants.compare_needs_all = regress::PlantedBug() == "compare_needs_all";
    });
    const uint64_t leader = cluster.AwaitLeader(), different = leader % 5 + 1, other = different % 5 + 1;
    ASSERT_TRUE(cluster.Put(leader, "key", "before").ok());
    cluster.RunFor(std::chrono::seconds(1));
    if (is_away) cluster.Crash(other);
    if (!is_away) cluster.StallApply(other, std::chrono::minutes(5));
    cluster.RestartWithDamage(different, "before", "beform");
    const std::vector<api::AlarmMember> expected = {{different, api::AlarmType::kCorrupt}};
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.store(leader).Alarms() == expected; }, std::chrono::seconds(60)))
        << "different data is not found";
  }
}

// One founder, and members that are added and started.
class GrowingCluster {
 public:
  explicit GrowingCluster(uint64_t seed)
      : cluster_(
            1, [](NodeOptions& options) { options.learners_max = 9, options.strict_reconfiguration = false; }, seed) {
    cluster_.AwaitLeader();
  }

  void Add(uint64_t id, bool is_learner) {
    Change(api::MemberAddRequest{.id = id, .peer_urls = {NewUrl()}, .is_learner = is_learner});
    cluster_.StartJoined({.member_id = id, .members = cluster_.node(1).directory().ForJoiners()},
                         "m" + std::to_string(id));
    cluster_.RunFor(std::chrono::milliseconds(500));
  }
  void Change(const api::WriteRequest& request) { EXPECT_EQ(cluster_.Propose(1, request).status(), absl::OkStatus()); }
  std::string NewUrl() { return "http://10.0.1." + std::to_string(++urls_) + ":2380"; }

  // The list of the members and Raft's configuration.
  void Expect(uint64_t id, const Roles& expected, const char* what) {
    Roles listed, configured;
    for (const api::Member& member : cluster_.store(id).Members()) listed[member.id] = member.is_learner;
    const raft::Configuration all =
        raft::DecodeConfigurationEntry(cluster_.store(id).configuration()->data)->configuration;
    for (const raft::NodeId voter : all.voters) configured[voter.value] = false;
    for (const raft::NodeId learner : all.learners) configured[learner.value] = true;
    EXPECT_EQ(listed, expected) << what;
    EXPECT_EQ(configured, expected) << what;
  }
  VirtualCluster* operator->() { return &cluster_; }

 private:
  VirtualCluster cluster_;
  int urls_ = 0;
};

TEST(MembershipRegression, RK46_EveryMemberHasTheSameRolesAfterAnyHistoryAndAPowerFailure) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    std::mt19937_64 random(seed);
    GrowingCluster cluster(seed);
    Roles roles = {{1, false}};
    for (uint64_t step = 2; step < 9; ++step) {
      const auto [id, is_learner] = *std::next(roles.begin(), static_cast<ptrdiff_t>(random() % roles.size()));
      const uint64_t choice = random() % 4;
      if (id == 1 || choice == 0) {
        cluster.Add(step, roles[step] = random() % 3 != 0);
      } else if (choice == 1) {
        cluster.Change(api::MemberRemoveRequest{.id = id});
        cluster->Crash(id);
        roles.erase(id);
      } else if (choice == 2 && is_learner) {
        cluster.Change(api::MemberPromoteRequest{.id = id});
        roles[id] = false;
      } else {
        cluster.Change(api::MemberUpdateRequest{.id = id, .peer_urls = {cluster.NewUrl()}});
        if (is_learner && regress::PlantedBug() == "update_promotes")
          cluster.Change(api::MemberPromoteRequest{.id = id});
      }
    }
    for (const auto& [id, is_learner] : roles) cluster->Crash(id);
    for (const auto& [id, is_learner] : roles) cluster->Restart(id);
    cluster->RunFor(std::chrono::seconds(6));
    for (const auto& [id, is_learner] : roles) cluster.Expect(id, roles, "a role has changed");
  }
}

TEST(MembershipRegression, RK47_AForcedClusterHasNoLearnersLeft) {
  GrowingCluster cluster(1);
  cluster.Add(2, false);
  cluster.Add(3, true);
  for (const uint64_t id : {1u, 2u, 3u}) cluster->Crash(id);
  EXPECT_EQ(cluster->RestartForced(1), (std::vector<uint64_t>{2, 3}));
  cluster->AwaitLeader();
  if (regress::PlantedBug() == "learner_stays") cluster.Add(4, true);
  cluster.Expect(1, {{1, false}}, "a former member is left");
  EXPECT_TRUE(cluster->Put(1, "key", "value").ok());
}

}  // namespace
}  // namespace regent::server
