// The zone of a member from its Kubernetes Node object.
#include "server/healing/controller/kubernetes_zone.h"

#include <gtest/gtest.h>

#include "api/contract/wire.h"
#include "tests/server/virtual_cluster.h"
#include "tests/support/compressed_objects.h"

namespace regent::server {
namespace {

std::string Message(int field, const std::string& bytes) {
  std::string message;
  api::AppendMessage(message, field, bytes);
  return message;
}
std::string Label(const std::string& name, const std::string& value) {
  return Message(11, Message(1, name) + Message(2, value));
}
// As kube-apiserver stores a Node: the type, then the object with its metadata and more.
std::string NodeObject(const std::string& labels) {
  const std::string metadata = Message(1, "n1") + labels + Message(12, Message(1, "annotation"));
  const std::string type = Message(1, Message(1, "v1") + Message(2, "Node"));
  return std::string("k8s\0", 4) + type + Message(2, Message(1, metadata) + Message(2, "spec"));
}

TEST(KubernetesZone, TheLabelIsFoundAmongOthers) {
  const std::string zone = Label("topology.kubernetes.io/zone", "eu-1a");
  EXPECT_EQ(FindZoneLabel(NodeObject(Label("kubernetes.io/os", "linux") + zone + Label("x", "y"))), "eu-1a");
}

TEST(KubernetesZone, AnObjectWithoutTheLabelOrInAnotherFormatHasNoZone) {
  const std::string object = NodeObject(Label("topology.kubernetes.io/zone", "eu-1a"));
  EXPECT_EQ(FindZoneLabel(NodeObject(Label("kubernetes.io/os", "linux"))), std::nullopt);
  EXPECT_EQ(FindZoneLabel(NodeObject(Label("topology.kubernetes.io/zone", ""))), std::nullopt);
  EXPECT_EQ(FindZoneLabel(R"({"kind":"Node","metadata":{"labels":{"topology.kubernetes.io/zone":"a"}}})"),
            std::nullopt);
  EXPECT_EQ(FindZoneLabel("k8s:enc:aescbc:v1:key1:" + object), std::nullopt);
  EXPECT_EQ(FindZoneLabel(object.substr(0, 12)), std::nullopt);
  EXPECT_EQ(FindZoneLabel(""), std::nullopt);
}

TEST(KubernetesZone, TheLabelIsFoundInACompressedObject) {
  const std::string object =
      NodeObject(Label("x", std::string(20'000, 'y')) + Label("topology.kubernetes.io/zone", "a"));
  const std::string value = CompressObject(object);
  EXPECT_EQ(FindZoneLabel(value), "a");
  EXPECT_EQ(FindZoneLabel(std::string("\0k8s\0\0\0\0\0", 9) + object), "a");
  for (size_t size = 0; size < value.size(); ++size) EXPECT_FALSE(IsReadableNode(value.substr(0, size))) << size;
  for (const size_t at : {4, 9, 11}) {  // the algorithm and the size
    for (const int change : {-1, 1, 0x80}) {
      std::string other = value;
      other[at] = static_cast<char>(other[at] + change);
      EXPECT_FALSE(IsReadableNode(other)) << at << " " << change;
    }
  }
}

TEST(KubernetesZone, AnUnreadableObjectKeepsTheLastZone) {
  VirtualCluster cluster(3);
  cluster.AwaitLeader();
  const auto zone_becomes = [&](const std::string& object, const std::string& zone) {
    EXPECT_TRUE(cluster.Put(1, "/registry/minions/m2", object).ok());
    return cluster.RunUntil(
        [&] {
          auto settings = cluster.store(1).Settings();
          return settings["node-zone/2"] == zone;
        },
        std::chrono::seconds(65));
  };
  const std::string object = NodeObject(Label("topology.kubernetes.io/zone", "b"));
  EXPECT_TRUE(zone_becomes(object, "b"));
  EXPECT_FALSE(zone_becomes("k8s:enc:aescbc:v1:key1:" + object, ""));
  EXPECT_FALSE(zone_becomes(NodeObject("") + Message(3, "gzip"), ""));
  EXPECT_TRUE(zone_becomes(NodeObject(""), ""));
}

TEST(KubernetesZone, TheLeaderStoresTheZoneOfEachNodeAndAnOperatorOverridesIt) {
  VirtualCluster cluster(3);
  cluster.AwaitLeader();
  ASSERT_TRUE(cluster.Put(1, "/registry/minions/m2", NodeObject(Label("topology.kubernetes.io/zone", "b"))).ok());
  const auto setting = [&cluster](const std::string& name) {
    const std::map<std::string, std::string> settings = cluster.store(1).Settings();
    const auto found = settings.find(name);
    return found == settings.end() ? "" : found->second;
  };
  EXPECT_TRUE(cluster.RunUntil([&] { return setting("node-zone/2") == "b"; }, std::chrono::seconds(65)));
  const auto zone = [&cluster] {
    std::optional<std::string> found;
    cluster.node(1).control().ReadStatus([&found](const ClusterStatus& status) { found = status.members[1].zone; });
    EXPECT_TRUE(cluster.RunUntil([&found] { return found.has_value(); }));
    return *found;
  };
  EXPECT_EQ(zone(), "b");
  ASSERT_TRUE(cluster.Propose(1, api::SettingRequest{.name = "own-zone/2", .value = "c"}).ok());
  EXPECT_EQ(zone(), "c");
  ASSERT_TRUE(cluster.Propose(1, api::SettingRequest{.name = "zone/2", .value = "d"}).ok());
  EXPECT_EQ(zone(), "d");
}

}  // namespace
}  // namespace regent::server
