#include "server/base/config/peer_names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/base/config/validate.h"
#include "tests/server/base/config/parse_flags.h"

namespace regent::server {
namespace {

Resolver ExampleResolver() {
  return {.host = [](const std::string& host) -> absl::StatusOr<std::vector<std::string>> {
            if (host == "a.example") return std::vector<std::string>{"fd00::1", "10.0.0.1"};
            if (host == "b.example") return std::vector<std::string>{"10.0.0.2"};
            if (host.ends_with(".example")) return absl::UnavailableError("no such host");
            return std::vector<std::string>{host};
          },
          .service = [](const std::string& name) -> absl::StatusOr<std::vector<ServiceRecord>> {
            if (name == "_etcd-server-ssl._tcp.example")
              return std::vector<ServiceRecord>{{"b.example", 2380}, {"a.example", 2380}};
            if (name == "_etcd-server-events._tcp.example") return std::vector<ServiceRecord>{{"a.example", 2390}};
            if (name.ends_with(".silent")) return absl::UnavailableError("no name server answers");
            return std::vector<ServiceRecord>();
          }};
}

TEST(PeerNamesTest, ANameIsTheSameAsEachOfItsAddresses) {
  const auto same = [](const std::string& url) {
    return AreSameUrls({"http://a.example:1"}, {url}, ExampleResolver());
  };
  EXPECT_TRUE(same("http://10.0.0.1:1"));
  EXPECT_TRUE(same("http://[fd00::1]:1"));
  for (const char* other : {"http://10.0.0.1:2", "https://10.0.0.1:1", "http://10.0.0.2:1", "http://b.example:1",
                            "http://gone.example:1"}) {
    EXPECT_FALSE(same(other)) << other;
  }
}

TEST(PeerNamesTest, EachUrlNeedsAPartnerOfItsOwn) {
  EXPECT_FALSE(AreSameUrls({"http://a.example:1", "http://10.0.0.1:1"}, {"http://10.0.0.1:1", "http://10.0.0.2:1"},
                           ExampleResolver()));
  EXPECT_TRUE(AreSameUrls({"http://gone.example:1", "http://b.example:1"},
                          {"http://10.0.0.2:1", "http://gone.example:1"}, ExampleResolver()));
}

TEST(PeerNamesTest, AMemberThatIsListedByNameMayAdvertiseItsAddress) {
  const Settings settings =
      Parse({"--name=a", "--initial-cluster=a=http://a.example:1", "--initial-advertise-peer-urls=http://10.0.0.1:1"})
          .settings;
  EXPECT_TRUE(ValidateBootstrap(settings, ExampleResolver()).ok());
  EXPECT_FALSE(ValidateBootstrap(settings).ok());
}

TEST(PeerNamesTest, ServiceRecordsListTheMembers) {
  const auto discover = [](const std::string& domain, const std::string& suffix, const std::string& url) {
    const absl::StatusOr<std::string> cluster =
        DiscoverCluster(Parse({"--name=a", "--discovery-srv=" + domain, "--discovery-srv-name=" + suffix,
                               "--initial-advertise-peer-urls=" + url})
                            .settings,
                        ExampleResolver());
    return cluster.value_or(std::string(cluster.status().message()));
  };
  EXPECT_EQ(discover("example", "", "https://10.0.0.1:2380"), "0=https://b.example:2380,a=https://a.example:2380");
  EXPECT_EQ(discover("example", "events", "http://a.example:2390"), "a=http://a.example:2390");
  EXPECT_THAT(discover("example", "", "http://10.0.0.1:2380"),
              testing::StartsWith("cannot find local etcd member \"a\" in SRV records"));
  EXPECT_EQ(discover("example.silent", "", "https://10.0.0.1:2380"), "no name server answers");
}

}  // namespace
}  // namespace regent::server
