// The address that a member publishes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/peer/address_rules.h"

namespace regent::server {
namespace {

TEST(AddressRules, OnlyAnAddressThatAMemberHasReachedReplacesThePublishedOne) {
  AddressFacts facts{
      .published = "lan", .local = {{"lan", "eth0"}, {"modem", "wwan0"}, {"new", "eth1"}}, .by_default_route = "modem"};
  EXPECT_EQ(ChooseAddress(facts), "lan");
  facts.reached = {"new", "lan", "new"};
  EXPECT_EQ(ChooseAddress(facts), "lan");
  facts.local.erase("lan");
  EXPECT_EQ(ChooseAddress(facts), "new");
  facts.is_alone = true;
  EXPECT_EQ(ChooseAddress(facts), "modem");
}

TEST(AddressRules, AnAddressThatAnotherMemberStillListsIsSpelledDifferently) {
  const Url fixed = Url::Tcp("https", "10.1.1.1", 1);
  const Settings settings{.listen_peer_urls = {fixed, Url::Tcp("https", "0.0.0.0", 2380)},
                          .initial_advertise_peer_urls = {fixed, Url::Tcp("https", "10.0.0.1", 2380)},
                          .advertises_own_address = true};
  const std::vector<std::string> urls = PeerUrlsAt(settings, "fd00::2", {{.peer_urls = {"https://[fd00::2]:2380"}}});
  EXPECT_THAT(urls, ::testing::ElementsAre(fixed.text, "https://[fd00::2]:02380"));
  EXPECT_EQ(ParseUrl(urls[1])->port, 2380u);
  EXPECT_EQ(OwnHostIn(settings, urls), "fd00::2");
}

}  // namespace

}  // namespace regent::server
