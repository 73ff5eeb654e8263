#include "server/base/config/healing_defaults.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "server/base/config/join_address.h"
#include "server/base/config/option_value.h"
#include "server/base/config/options.h"
#include "server/base/config/validate.h"
#include "tests/server/base/config/parse_flags.h"

namespace regent::server {
namespace {

using testing::HasSubstr;
using testing::Not;

const std::string kToken(64, 'S');

Machine Usual() { return {.host_name = "N1.Example", .address = std::string("10.0.0.1")}; }

// The settings of a server that is started with these arguments on this machine.
Settings Started(const std::vector<std::string>& arguments, const Machine& machine = Usual()) {
  ParsedFlags flags = Parse(arguments);
  EXPECT_TRUE(SetHealingDefaults(machine, flags).ok());
  EXPECT_TRUE(ValidateSettings(flags).ok()) << ValidateSettings(flags);
  return flags.settings;
}

TEST(HealingDefaultsTest, OneFlagIsEnoughToStartAMember) {
  const Settings settings = Started({"--self-healing", "--data-dir=/data"});
  EXPECT_EQ(settings.name, "n1.example");
  EXPECT_EQ(JoinUrls(settings.listen_peer_urls), "https://0.0.0.0:2380");
  EXPECT_EQ(JoinUrls(settings.initial_advertise_peer_urls), "https://10.0.0.1:2380");
  EXPECT_TRUE(settings.advertises_own_address);
  EXPECT_EQ(JoinUrls(settings.listen_client_urls), "unix:///data/client/client.sock");
  EXPECT_EQ(JoinUrls(settings.advertise_client_urls), "unix:///data/client/client.sock");
  EXPECT_EQ(JoinUrls(settings.listen_metrics_urls), "http://127.0.0.1:2381");
  EXPECT_TRUE(ValidateBootstrap(settings).ok());
}

TEST(HealingDefaultsTest, JoiningImpliesSelfHealing) {
  const Settings settings = Started({"--join=10.0.0.1:2380/" + kToken});
  EXPECT_TRUE(settings.self_healing);
  EXPECT_EQ(settings.name, "n1.example");
}

TEST(HealingDefaultsTest, NothingChangesWithoutTheFlags) {
  const Settings settings = Started({}), defaults;
  EXPECT_EQ(settings.name, defaults.name);
  EXPECT_EQ(settings.listen_client_urls, defaults.listen_client_urls);
  EXPECT_EQ(settings.listen_peer_urls, defaults.listen_peer_urls);
}

TEST(HealingDefaultsTest, GivenOptionsKeepTheirValues) {
  const Settings settings = Started({"--self-healing", "--name=a", "--listen-peer-urls=https://127.0.0.2:1380",
                                     "--listen-metrics-urls=", "--listen-client-urls=http://127.0.0.1:2379",
                                     "--advertise-client-urls=http://127.0.0.1:2379"});
  EXPECT_EQ(settings.name, "a");
  EXPECT_EQ(JoinUrls(settings.initial_advertise_peer_urls), "https://127.0.0.2:1380");
  EXPECT_FALSE(settings.advertises_own_address);
  EXPECT_EQ(JoinUrls(settings.listen_client_urls), "http://127.0.0.1:2379");
  EXPECT_TRUE(settings.listen_metrics_urls.empty());
}

// The name changes, but "default.etcd" must stay: it may have the data of a node that ran without the flag.
TEST(HealingDefaultsTest, ANodeContinuesWithItsData) {
  EXPECT_EQ(Started({"--self-healing"}).data_dir, "default.etcd");
  EXPECT_EQ(Started({"--self-healing", "--name=a"}).data_dir, "");
}

TEST(HealingDefaultsTest, AMachineWithOnlyIpv6ListensThere) {
  const Settings settings = Started({"--self-healing"}, {.host_name = "n1", .address = std::string("fd00::1")});
  EXPECT_EQ(JoinUrls(settings.listen_peer_urls), "https://[::]:2380");
  EXPECT_EQ(JoinUrls(settings.initial_advertise_peer_urls), "https://[fd00::1]:2380");
}

TEST(HealingDefaultsTest, AMachineWithoutANetworkStartsAndOneWithSeveralAddressesAsks) {
  const Settings alone = Started({"--self-healing"}, {.host_name = "n1", .address = absl::NotFoundError("none")});
  EXPECT_EQ(JoinUrls(alone.initial_advertise_peer_urls), "https://127.0.0.1:2380");
  ParsedFlags flags = Parse({"--self-healing"});
  const Machine unclear{.host_name = "n1", .address = absl::FailedPreconditionError("choose one")};
  EXPECT_EQ(SetHealingDefaults(unclear, flags).message(), "choose one");
  EXPECT_TRUE(Started({"--join=10.0.0.1:2380/" + kToken}, unclear).advertises_own_address);
}

TEST(HealingDefaultsTest, AWantedAddressCountsIfTheMachineHasIt) {
  Machine machine = Usual();
  machine.cards = {{"10.0.0.1", "eth0"}, {"10.8.0.1", "wg0"}};
  const Settings settings = Started({"--self-healing", "--address=wg0"}, machine);
  EXPECT_EQ(JoinUrls(settings.initial_advertise_peer_urls), "https://10.8.0.1:2380");
  EXPECT_TRUE(settings.advertises_own_address);
  ParsedFlags flags = Parse({"--self-healing", "--address=wg1"});
  EXPECT_TRUE(SetHealingDefaults(machine, flags).ok());
  EXPECT_EQ(JoinUrls(flags.settings.initial_advertise_peer_urls), "https://10.0.0.1:2380");
  EXPECT_THAT(flags.dropped, testing::ElementsAre(HasSubstr("\"wg1\"")));
}

TEST(JoinAddressTest, TheTokenIsNeverShown) {
  EXPECT_EQ(HideJoinToken("10.0.0.1:2380/" + kToken), "10.0.0.1:2380/...");
  EXPECT_EQ(HideJoinToken(kToken), "...");
  EXPECT_EQ(HideJoinToken("@/run/secrets/join"), "@/run/secrets/join");
  const ParsedFlags flags = Parse({}, {{"ETCD_JOIN", "10.0.0.1:2380/" + kToken}});
  EXPECT_EQ(flags.settings.join, "10.0.0.1:2380/" + kToken);
  for (const auto& [variable, value] : flags.used_environment) EXPECT_THAT(value, Not(HasSubstr(kToken)));
  EXPECT_THAT(flags.given.at("join").normal, Not(HasSubstr(kToken)));
  EXPECT_EQ(FormatValue(*FindOption("join"), flags.settings), "10.0.0.1:2380/...");
}

TEST(JoinAddressTest, IsReadFromAFile) {
  const std::string path = testing::TempDir() + "join-address";
  std::ofstream(path) << "10.0.0.1:2380/" << kToken << "\n";
  EXPECT_EQ(ReadJoinAddress("@" + path).value(), "10.0.0.1:2380/" + kToken);
  EXPECT_THAT(std::string(ReadJoinAddress("@" + path + "-missing").status().message()),
              HasSubstr("join-address-missing: no such file"));
}

TEST(JoinAddressTest, IsReadFromAFileAsPeopleSaveIt) {
  const std::string path = testing::TempDir() + "saved-address", address = "10.0.0.1:2380/" + kToken;
  std::string wide = "\xff\xfe";
  for (const char letter : address + "\r\n") wide += {letter, '\0'};
  for (const std::string& saved :
       {"\xef\xbb\xbf" + address + "\r\n", wide, '"' + address + "\"\n", "# of n1\n\n '" + address + "' ",
        "On each further machine:\n\n  sudo regent join " + address + "\n\nIt is valid for 1 h.\n",
        R"({"command":"regent join )" + address + R"(","expires":1})"}) {
    std::ofstream(path) << saved;
    EXPECT_EQ(ReadJoinAddress("@" + path).value_or(""), address) << saved;
  }
}

TEST(JoinAddressTest, ErrorsDoNotContainTheToken) {
  for (const std::string& wrong :
       {kToken, "/" + kToken, std::string("10.0.0.1:2380/"), "a b/" + kToken, "a/" + std::string(2000, 'S')}) {
    const absl::Status status = ReadJoinAddress(wrong).status();
    EXPECT_THAT(std::string(status.message()), HasSubstr("must have the form ADDRESS/TOKEN"));
    EXPECT_THAT(std::string(status.message()), Not(HasSubstr(kToken)));
  }
}

}  // namespace
}  // namespace regent::server
