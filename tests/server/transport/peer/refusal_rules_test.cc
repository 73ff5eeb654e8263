// The rules for hellos and refusals, and the origin on the wire.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/transport/peer/frame.h"
#include "server/transport/peer/gatekeeper.h"

namespace regent::server {
namespace {

constexpr OwnFacts kRestoredMember{.cluster_id = 7, .origin = 5, .id = {1}, .restored = true};

Hello HelloOfSecond(uint64_t origin, uint64_t incarnation = 0) {
  return {.cluster_id = 7, .from = {2}, .to = {1}, .incarnation = incarnation, .origin = origin};
}

TEST(RefusalRules, MembersOfDifferentOriginsRefuseEachOtherAndNeitherEnds) {
  for (const KnownSender& sender : std::vector<KnownSender>{{},
                                                            {.standing = {.removed = true}},
                                                            {.standing = {.continued_without = raft::LogEnd{}}},
                                                            {.key = KeyMatch::kOtherKey}}) {
    for (const uint64_t origin : {0, 9}) {
      EXPECT_EQ(EvaluateHello(kRestoredMember, sender, HelloOfSecond(origin)).value().reason, RefusalReason::kOrigin);
    }
  }
  EXPECT_FALSE(EvaluateHello(kRestoredMember, {}, HelloOfSecond(5)).has_value());
  EXPECT_EQ(OnRefusal({}, {}, RefusalReason::kOrigin), Reaction::kIgnore);
}

TEST(RefusalRules, ARemovedMemberIsToldSoAlthoughItsKeyIsGone) {
  const KnownSender sender{.standing = {.removed = true}, .key = KeyMatch::kUnknownMember};
  EXPECT_EQ(EvaluateHello(kRestoredMember, sender, HelloOfSecond(5)).value().reason, RefusalReason::kRemoved);
}

TEST(RefusalRules, ARemovedMemberLeavesUnlessItHasALeader) {
  for (const OwnFacts& own : {OwnFacts{}, kRestoredMember, OwnFacts{.origin = 0, .restored = true}}) {
    EXPECT_EQ(OnRefusal(own, {}, RefusalReason::kRemoved), Reaction::kLeave);
    EXPECT_EQ(OnRefusal(own, {.has_leader = true}, RefusalReason::kRemoved), Reaction::kIgnore);
  }
}

TEST(RefusalRules, AMemberWithoutItsDataFails) {
  EXPECT_EQ(OnRefusal({}, {.has_leader = true}, RefusalReason::kForgot), Reaction::kFail);
  EXPECT_EQ(OnRefusal(kRestoredMember, {}, RefusalReason::kOlderCopy), Reaction::kRepair);
}

TEST(RefusalRules, AMemberWithASuccessorIsRefusedBeforeAndAfterItsRemoval) {
  MemberKeys keys;
  const api::Member successor{.id = 3, .key = "k", .replaces = 2};
  const auto refusal = [&](bool removed) {
    return EvaluateHello(kRestoredMember, {{.removed = removed}, keys.Compare({2}, "k")}, HelloOfSecond(5))
        .value()
        .reason;
  };
  keys.SetMembers({{.id = 2, .key = "k"}, successor});
  EXPECT_EQ(refusal(false), RefusalReason::kReplaced);
  EXPECT_EQ(keys.Compare({3}, "k"), KeyMatch::kSameKey);
  keys.SetMembers({successor});
  EXPECT_EQ(refusal(true), RefusalReason::kReplaced);
  EXPECT_EQ(refusal(false), RefusalReason::kUnknownMember) << "it may be a successor that is not applied here yet";
}

TEST(Gatekeeper, AMemberThatJoinedARestoredClusterListensOnlyToThoseThatAcceptIt) {
  const Gatekeeper joined({.origin = 5});
  EXPECT_FALSE(joined.ListensTo([] { return false; }));
  EXPECT_TRUE(joined.ListensTo([] { return true; }));
  EXPECT_TRUE(Gatekeeper({}).ListensTo([] { return false; }));
}

TEST(Gatekeeper, AMemberOfAnEarlierRestoreIsRefusedUntilItIsRestoredAgain) {
  Gatekeeper gatekeeper(kRestoredMember);
  gatekeeper.incarnations().SetMembers({{.id = 1}, {.id = 2}});
  MonotonicTime now;
  const auto accepts = [&](uint64_t incarnation) {
    return !gatekeeper.Evaluate(HelloOfSecond(5, incarnation), {}, KeyMatch::kNotListed, now).has_value();
  };
  EXPECT_TRUE(accepts(11));
  EXPECT_FALSE(gatekeeper.ListensTo([] { return false; }));
  EXPECT_EQ(gatekeeper.OnRefused({2}, RefusalReason::kForgot, false, now), Reaction::kShun);
  EXPECT_FALSE(accepts(11));
  now += Gatekeeper::kRefusalGap;
  EXPECT_TRUE(accepts(13));
}

TEST(Gatekeeper, ACopyFailsOnlyAfterRefusalsWithoutAGap) {
  Gatekeeper gatekeeper({});
  const auto refuse = [&](int second) {
    return gatekeeper.OnRefused({2}, RefusalReason::kCopy, false, MonotonicTime() + std::chrono::seconds(second));
  };
  for (const int second : {0, 3, 6, 9, 13, 16, 19, 22}) EXPECT_EQ(refuse(second), Reaction::kIgnore) << second;
  EXPECT_EQ(refuse(23), Reaction::kFail);
}

TEST(Origin, IsPartOfTheHello) {
  const std::string payload = EncodeHello(HelloOfSecond(5)).substr(kFrameHeaderBytes + 1);
  EXPECT_EQ(*DecodeHello(payload), HelloOfSecond(5));
}

TEST(Origin, IsPartOfTheMemberList) {
  const std::string frame = EncodeKeyedMembers({.cluster_id = 7, .members = {{.id = 1}}, .origin = 5});
  EXPECT_EQ(frame[kFrameHeaderBytes], static_cast<char>(FrameKind::kRestoredMembers));
  EXPECT_EQ(DecodeRestoredMembers(frame.substr(kFrameHeaderBytes + 1))->origin, 5u);
  EXPECT_FALSE(DecodeRestoredMembers("short").ok());
}

TEST(Incarnations, TheLeftOverConnectionOfAForgottenOneDoesNotLockItsSuccessorOut) {
  const auto hello_of = [](uint64_t incarnation) {
    Hello hello;
    hello.from = {2};
    hello.incarnation = incarnation;
    return hello;
  };
  std::vector<api::Member> members(1);
  members[0].id = 2;
  Incarnations incarnations;
  incarnations.SetMembers(members);
  EXPECT_FALSE(incarnations.Judge(hello_of(7)).has_value());
  incarnations.Forget({2});
  incarnations.Forget({2});
  incarnations.SetMembers(members);
  EXPECT_FALSE(incarnations.Judge(hello_of(7)).has_value());
  EXPECT_FALSE(incarnations.Judge(hello_of(8)).has_value());
  EXPECT_TRUE(incarnations.Judge(hello_of(7)).has_value());
}

}  // namespace

}  // namespace regent::server
