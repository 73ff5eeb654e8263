// From the keys in the store to the status and to the targets of the proxy, in virtual time.
#include "server/features/kubernetes/api_servers.h"
#include "server/admin/status_page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/features/kubernetes/kubernetes_feature.h"
#include "server/features/kubernetes/proxy_targets.h"
#include "tests/sim/scheduler.h"
#include "tests/storage/store_fixture.h"
#include "tests/support/memory_disk.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class ApiServersTest : public ::testing::Test {
 protected:
  ApiServersTest() {
    status_.quorum = true;
    status_.members.resize(3);
    feature_.AddRoutes(routes_);
    feature_.OnReady();
    EXPECT_TRUE(disk_.CreateFolder("/data").ok());
  }

  void SetLive(const std::vector<std::string>& addresses, const std::string& prefix = "/registry/") {
    store_.Put(prefix + "namespaces/kube-system", "v");
    store_.Delete(prefix + "masterleases/", prefix + "masterleases0");
    const std::string folder = prefix + "masterleases/";
    for (const std::string& address : addresses) store_.Put(folder + address, "encrypted");
    scheduler_.RunFor(7s);
  }
  void SetPeerHosts(const std::vector<std::string>& hosts) {
    for (size_t i = 0; i < hosts.size(); ++i) status_.members[i].peer_urls = {"https://" + hosts[i] + ":2380"};
  }
  StatusSection Section() { return feature_.Describe(status_, StatusForm::kText); }
  std::string Scrape() {
    feature_.RefreshGauges();
    return metrics_.registry.Text();
  }
  // The process of 10.0.0.2 starts.
  void StartProxy(HttpHandler node) {
    proxy_loop_ = scheduler_.NewLoop("api-servers");
    targets_ = std::make_unique<ProxyTargets>(
        ProxyTargets::Parts{*proxy_loop_, disk_, "/data", 6443, 0, [] {
                              return std::map<std::string, std::string>{{"10.0.0.2", "eth0"}};
                            }});
    const auto publish = [this](const std::vector<SocketAddress>& targets) {
      order_.clear();
      for (const SocketAddress& target : targets) order_ += (order_.empty() ? "" : " ") + ToText(target);
    };
    publish(targets_->Load());
    targets_->Start(std::move(node), publish);
  }

  storage::Store store_;
  regent::testing::MemoryDisk disk_;
  sim::Scheduler scheduler_{1};
  const std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("background");
  std::unique_ptr<sim::SimulatedLoop> proxy_loop_;
  Metrics metrics_;
  ClusterStatus status_;
  std::map<std::string, std::string> own_;
  KubernetesFeature feature_{
      {store_.machine(), *loop_, metrics_, 2, [this] { return status_.quorum; }, [this] { return own_; }}};
  Routes routes_;
  std::unique_ptr<ProxyTargets> targets_;
  std::string order_;
};

TEST_F(ApiServersTest, AStoreWithoutKubernetesShowsNothing) {
  store_.Put("/registry/masterleases/10.0.0.1", "v");
  scheduler_.RunFor(10s);
  const StatusSection section = Section();
  EXPECT_EQ(section.Text() + section.json_name + section.html, "");
  EXPECT_THAT(section.warnings, IsEmpty());
  EXPECT_THAT(Scrape(), Not(HasSubstr("regent_kubernetes_api_servers{")));
  EXPECT_EQ(feature_.Missing("kubernetes", status_), "the store holds no Kubernetes");
  EXPECT_EQ(feature_.Missing("other", status_), std::nullopt);
}

TEST_F(ApiServersTest, TheStatusListsTheLiveOnes) {
  SetLive({"10.0.0.1", "<b>", "fd00::2"}, "/tenant/a/");
  EXPECT_EQ(Section().Text(), "Kubernetes: 2 live API servers (10.0.0.1, fd00::2)\n");
  EXPECT_EQ(Section().json, R"({"known":true,"api_servers":["10.0.0.1","fd00::2"]})");
  EXPECT_THAT(StatusPage(DescribeCluster(status_, {Section()})), HasSubstr("<dd>10.0.0.1, fd00::2</dd>"));
  EXPECT_THAT(Section().warnings, IsEmpty());
  EXPECT_THAT(Scrape(), HasSubstr("regent_kubernetes_api_servers{prefix=\"/tenant/a/\"} 2\n"));
  EXPECT_EQ(feature_.Missing("kubernetes", status_), "");
}

TEST_F(ApiServersTest, FewerThanTwoAreAWarningUnlessTheNodeIsAlone) {
  SetLive({"10.0.0.1"});
  ASSERT_EQ(Section().warnings.size(), 1);
  EXPECT_THAT(Section().warnings[0].text, HasSubstr("1 instead of 2"));
  EXPECT_EQ(feature_.Missing("kubernetes", status_), "Kubernetes has 1 live API server, but needs 2");
  status_.members.resize(1);
  EXPECT_THAT(Section().warnings, IsEmpty());
  EXPECT_EQ(feature_.Missing("kubernetes", status_), "");
  SetLive({});
  EXPECT_EQ(Section().Text(), "Kubernetes: no live API server\n");
  EXPECT_EQ(Section().warnings.size(), 1);
  EXPECT_THAT(Scrape(), HasSubstr("regent_kubernetes_api_servers{prefix=\"/registry/\"} 0\n"));
}

TEST_F(ApiServersTest, AnAddressThatANodeHasLeftIsAWarning) {
  SetLive({"10.0.0.1", "10.0.0.2", "fd00::3"});
  SetPeerHosts({"10.0.0.1", "10.0.0.2", "[fd00::3]"});
  EXPECT_THAT(Section().warnings, IsEmpty());
  SetPeerHosts({"10.0.0.11"});
  ASSERT_EQ(Section().warnings.size(), 1);
  EXPECT_THAT(Section().warnings[0].text, HasSubstr("advertises 10.0.0.1, which is not the address of any node"));
}

TEST_F(ApiServersTest, ApiServersMayRunElsewhereOnPurpose) {
  SetLive({"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"});
  for (const char* host : {"10.0.0.1", "n1.example", "127.0.0.1", "[::1]"}) {
    SetPeerHosts({host, "10.0.0.2", "10.0.0.3"});
    EXPECT_THAT(Section().warnings, IsEmpty()) << host;
  }
  SetPeerHosts({"10.8.0.1", "10.8.0.2", "10.8.0.3"});
  own_ = {{"10.8.0.1", "eth0"}, {"10.0.0.1", "eth1"}};
  EXPECT_THAT(Section().warnings, IsEmpty()) << "another card";
  KubernetesFeature without_proxy({store_.machine(), *loop_, metrics_, 2, [] { return true; }, nullptr});
  without_proxy.OnReady();
  scheduler_.RunFor(1s);
  EXPECT_THAT(without_proxy.Describe(status_, StatusForm::kText).warnings, IsEmpty());
}

TEST_F(ApiServersTest, WithoutAQuorumTheyAreUnknown) {
  SetLive({"10.0.0.1", "10.0.0.2"});
  EXPECT_THAT(Scrape(), HasSubstr("regent_kubernetes_api_servers{"));
  status_.quorum = false;
  EXPECT_EQ(Section().json, R"({"known":false,"api_servers":[]})");
  EXPECT_EQ(feature_.Missing("kubernetes", status_), "the live API servers are unknown");
  EXPECT_THAT(Scrape(), Not(HasSubstr("regent_kubernetes_api_servers{")));
}

TEST_F(ApiServersTest, TheProxyPrefersTheLocalOneWhileItIsLive) {
  StartProxy(routes_.HandlerFor(Routes::Asker::kOperator));
  EXPECT_EQ(order_, "127.0.0.1:6443");
  SetLive({"10.0.0.1", "10.0.0.2", "fd00::3"});
  EXPECT_EQ(order_, "10.0.0.2:6443 10.0.0.1:6443 [fd00::3]:6443");
  SetLive({"10.0.0.1"});
  EXPECT_EQ(order_, "10.0.0.1:6443 127.0.0.1:6443");
  SetLive({});
  EXPECT_EQ(order_, "127.0.0.1:6443 10.0.0.1:6443");
}

TEST_F(ApiServersTest, TheProxyKeepsItsListWithoutAQuorumAndThroughARestart) {
  StartProxy(routes_.HandlerFor(Routes::Asker::kOperator));
  SetLive({"10.0.0.1", "10.0.0.2"});
  status_.quorum = false;
  SetLive({"10.0.0.9"});
  EXPECT_EQ(order_, "10.0.0.1:6443 10.0.0.2:6443") << "the local API server is of no use without its node";
  int questions = 0;
  StartProxy([&questions](const HttpRequest&, HttpDone) { ++questions; });
  EXPECT_EQ(order_, "10.0.0.1:6443 10.0.0.2:6443");
  scheduler_.RunFor(10s);
  EXPECT_EQ(questions, 1);
}

TEST_F(ApiServersTest, AMemberOfAnOlderVersionLeavesTheProxyWithTheLocalOne) {
  StartProxy([](const HttpRequest&, HttpDone done) { done(HttpResponse::Text(404, "10.0.0.9")); });
  scheduler_.RunFor(5s);
  EXPECT_EQ(order_, "127.0.0.1:6443");
}

TEST(ProxyOrderTest, MachinesWithoutAnApiServerSpreadOverTheOthers) {
  EXPECT_THAT(ProxyOrder({.api_servers = {"a", "b", "c"}, .seed = 4}), ElementsAre("b", "c", "a", "127.0.0.1"));
}

}  // namespace
}  // namespace regent::server
