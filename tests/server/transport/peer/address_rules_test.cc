// The address that a member publishes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/transport/peer/address_rules.h"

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
  facts.wanted = "new";
  EXPECT_EQ(ChooseAddress(facts), "new");
}

TEST(AddressRules, OnlyAMemberThatHasLostItsAddressAnnouncesItselfOnUnknownCards) {
  using ::testing::ElementsAre;
  const std::vector<CardAddress> all = {{"10.0.0.1", "ens3"}, {"100.64.0.2", "wwan0"}, {"172.17.0.1", "docker0"}};
  EXPECT_THAT(ChooseCards({"eth0"}, "10.0.0.1", all, true), ElementsAre("ens3"));
  EXPECT_THAT(ChooseCards({"eth0"}, "10.9.9.9", all, false), ElementsAre("ens3", "wwan0"));
  EXPECT_THAT(ChooseCards({"ens3"}, "10.9.9.9", all, false), ElementsAre("ens3"));
  EXPECT_THAT(ChooseCards({"ens3"}, "10.9.9.9", all, true), ElementsAre("ens3", "wwan0"));
}

TEST(OwnAddress, IsNeitherThatOfAContainerNetworkNorThatOfEveryGuest) {
  std::vector<CardAddress> all = {{"10.0.2.15", "eth0"}, {"172.17.0.1", "docker0"}, {"172.18.0.1", "br-0123456789ab"}};
  EXPECT_EQ(GuessAddress("10.0.2.15", all).value(), "10.0.2.15");
  EXPECT_EQ(GuessAddress("", all).value(), "10.0.2.15");
  all.push_back({"192.168.56.11", "br-lan"});
  EXPECT_EQ(GuessAddress("10.0.2.15", all).value(), "192.168.56.11");
  EXPECT_THAT(std::string(GuessAddress("", all).status().message()),
              ::testing::HasSubstr("10.0.2.15 (eth0), 192.168.56.11 (br-lan). Choose"));
  EXPECT_TRUE(absl::IsNotFound(GuessAddress("", {}).status()));
}

TEST(OwnAddress, IsAnIpv6AddressOnlyIfNoIpv4AddressLeadsToOtherMachines) {
  std::vector<CardAddress> all = {{"172.17.0.1", "docker0"}, {"fd00::1", "eth0"}, {"fd00::100", "eth0"}};
  EXPECT_EQ(GuessAddress("", all).value(), "fd00::1");
  all.push_back({"fd01::1", "wg0"});
  EXPECT_THAT(std::string(GuessAddress("", all).status().message()),
              ::testing::HasSubstr("fd00::1 (eth0), fd01::1 (wg0). Choose"));
  all.insert(all.begin(), {"10.0.0.1", "eth1"});
  EXPECT_EQ(GuessAddress("", all).value(), "10.0.0.1");
}

TEST(OwnAddress, ACardStandsForItsPrimaryAddress) {
  const std::vector<CardAddress> all = {{"10.0.0.7", "eth0"}, {"10.0.0.100", "eth0"}, {"fd00::1", "wg0"}};
  EXPECT_EQ(FindAddress("eth0", all), "10.0.0.7");
  EXPECT_EQ(FindAddress("10.0.0.100", all), "10.0.0.100");
  EXPECT_EQ(FindAddress("FD00:0::1", all), "fd00::1");
  EXPECT_EQ(FindAddress("eth1", all), "");
  EXPECT_EQ(FindAddress("", all), "");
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
