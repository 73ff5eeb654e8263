#include "server/transport/peer/member_keys.h"

#include <gtest/gtest.h>

namespace regent::testing {
namespace {

using server::KeyMatch;

const std::string kFirstKey(32, '1'), kSecondKey(32, '2'), kForeignKey(32, 'f');

TEST(MemberKeysTest, AKeyBelongsToOneMember) {
  server::MemberKeys keys;
  keys.SetMembers({{.id = 1, .key = kFirstKey}, {.id = 2, .key = kSecondKey}});
  EXPECT_EQ(keys.Compare({1}, kFirstKey), KeyMatch::kSameKey);
  EXPECT_EQ(keys.Compare({1}, kSecondKey), KeyMatch::kOtherKey);
  EXPECT_EQ(keys.Compare({1}, ""), KeyMatch::kOtherKey);
  EXPECT_EQ(keys.Compare({3}, kFirstKey), KeyMatch::kKeyOfAnother);
  EXPECT_EQ(keys.Compare({3}, kForeignKey), KeyMatch::kUnknownMember);
  EXPECT_TRUE(keys.MayListMembers(kSecondKey));
  EXPECT_FALSE(keys.MayListMembers(kForeignKey));
}

TEST(MemberKeysTest, AMemberWithoutAListedKeyMayHaveAnyKeyThatNoOtherMemberHas) {
  server::MemberKeys keys;
  keys.SetMembers({{.id = 1, .key = kFirstKey}, {.id = 2}});
  EXPECT_EQ(keys.Compare({2}, kForeignKey), KeyMatch::kNotListed);
  EXPECT_EQ(keys.Compare({2}, kFirstKey), KeyMatch::kOtherKey);
  EXPECT_TRUE(keys.MayListMembers(kForeignKey)) << "it may be member 2";
}

TEST(MemberKeysTest, AListedKeyStaysUntilTheMemberIsRemoved) {
  server::MemberKeys keys;
  keys.SetMembers({{.id = 1, .key = kFirstKey}});
  keys.SetMembers({{.id = 1}});
  EXPECT_EQ(keys.Compare({1}, kForeignKey), KeyMatch::kOtherKey);
  keys.SetMembers({});
  EXPECT_EQ(keys.Compare({1}, kFirstKey), KeyMatch::kUnknownMember);
}

TEST(MemberKeysTest, AKeyIsInUseWhenItsMemberHasStarted) {
  server::MemberKeys keys;
  keys.SetMembers({{.id = 1, .incarnation = 5, .key = kFirstKey}, {.id = 2, .key = kSecondKey}});
  EXPECT_TRUE(keys.IsInUse(kFirstKey));
  EXPECT_FALSE(keys.IsInUse(kSecondKey));
  EXPECT_FALSE(keys.IsInUse(kForeignKey));
}

}  // namespace
}  // namespace regent::testing
