#include "server/base/config/identity.h"

#include <gtest/gtest.h>

namespace regent::server {
namespace {

// The IDs of a real etcd 3.7.5 that was started with its defaults.
TEST(IdentityTest, TheDefaultMemberHasTheIdsThatEtcdGivesIt) {
  const uint64_t member = DeriveMemberId({"http://localhost:2380"}, "etcd-cluster");
  EXPECT_EQ(member, 0x8e9e05c52164694dU);
  EXPECT_EQ(DeriveClusterId(std::vector<uint64_t>{member}), 0xcdf818194e3a8c32U);
}

TEST(IdentityTest, TheOrderOfUrlsDoesNotMatter) {
  EXPECT_EQ(DeriveMemberId({"http://a:1", "http://b:1"}, "t"), DeriveMemberId({"http://b:1", "http://a:1"}, "t"));
  EXPECT_NE(DeriveMemberId({"http://a:1"}, "t"), DeriveMemberId({"http://a:1"}, "u"));
}

TEST(IdentityTest, ReadsTheInitialCluster) {
  const auto members = ParseInitialCluster("a=http://a:1,b=http://b:1,a=http://a:2");
  ASSERT_TRUE(members.ok());
  ASSERT_EQ(members->size(), 2u);
  EXPECT_EQ((*members)[0].peer_urls.size(), 2u);
  EXPECT_TRUE(ParseInitialCluster("")->empty());
  EXPECT_FALSE(ParseInitialCluster("a").ok());
  EXPECT_FALSE(ParseInitialCluster("http://a:1").ok());
}

class CanHaveBecomeTest : public ::testing::Test {
 protected:
  static StoredMember Founder(const std::string& url) { return {DeriveMemberId({url}, "t"), {url}}; }
  static StoredMember Added(uint64_t id, const std::string& url) { return {id, {url}}; }
  static bool Fits(const std::string& named, const std::vector<StoredMember>& stored,
                   const std::set<uint64_t>& removed = {}) {
    return CanHaveBecome(*ParseInitialCluster(named), "t", stored, removed);
  }
  const std::string a_ = "http://a:1", b_ = "http://b:1", c_ = "http://c:1", d_ = "http://d:1", e_ = "http://e:1";
};

TEST_F(CanHaveBecomeTest, AnotherMemberOrAMissingOneIsAContradiction) {
  const std::vector<StoredMember> stored = {Founder(a_), Founder(b_), Founder(c_)};
  EXPECT_TRUE(Fits("m1=http://a:1,m2=http://b:1,m3=http://c:1", stored));
  EXPECT_TRUE(Fits("x=http://c:1,y=http://b:1,z=http://a:1", stored));
  EXPECT_FALSE(Fits("m1=http://a:1,m2=http://b:1,m3=http://d:1", stored));
  EXPECT_FALSE(Fits("m1=http://a:1,m2=http://b:1", stored));
  EXPECT_FALSE(Fits("m1=http://a:1,m2=http://b:1,m3=http://c:1,m4=http://d:1", stored));
}

TEST_F(CanHaveBecomeTest, AClusterThatWasChangedSinceFitsItsFirstListAndEveryLaterOne) {
  const std::vector<StoredMember> grown = {Founder(a_), Added(7, b_), Added(8, c_)};
  EXPECT_TRUE(Fits("m1=http://a:1", grown));
  EXPECT_TRUE(Fits("m1=http://a:1,m2=http://b:1", grown));
  EXPECT_TRUE(Fits("m1=http://a:1,m2=http://b:1,m3=http://c:1", grown));
  // The initial member was replaced, and so was one that had been added.
  const std::vector<StoredMember> replaced = {Added(8, c_), Added(9, d_), Added(10, e_)};
  const std::set<uint64_t> removed = {Founder(a_).id, 7};
  EXPECT_TRUE(Fits("m1=http://a:1,m2=http://b:1,m3=http://c:1", replaced, removed));
  EXPECT_TRUE(Fits("m3=http://c:1,m4=http://d:1", replaced, removed));
  EXPECT_FALSE(Fits("m1=http://a:1,m2=http://b:1,m3=http://x:1", replaced, removed));
}

TEST_F(CanHaveBecomeTest, AMemberWithNewUrlsFitsTheOldAndTheNewOnes) {
  const std::vector<StoredMember> moved = {{Founder(a_).id, {"http://new:1"}}, Founder(b_)};
  EXPECT_TRUE(Fits("m1=http://a:1,m2=http://b:1", moved));
  EXPECT_TRUE(Fits("m1=http://new:1,m2=http://b:1", moved));
}

}  // namespace
}  // namespace regent::server
