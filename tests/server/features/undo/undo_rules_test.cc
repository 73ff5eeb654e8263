// The objects are in JSON. undo_objects.py has those that a real API server stores in protobuf.
#include "server/features/undo/undo_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "server/features/undo/endangered_volumes.h"
#include "tests/support/compressed_objects.h"

namespace regent::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using enum UndoFate;

constexpr size_t kTransactionBytesMax = 10'000;

std::string OwnedBy(const std::string& kind, const std::string& name, const std::string& version = "apps/v1") {
  return absl::StrCat(R"(, "ownerReferences": [{"apiVersion": ")", version, R"(", "kind": ")", kind, R"(", "name": ")",
                      name, R"(", "uid": ")", name, R"("}])");
}

class UndoRulesTest : public ::testing::Test, public PresentKeys {
 protected:
  UndoRulesTest() { Live("namespaces/a", Object("a")); }

  // The UID is the name.
  static std::string Object(const std::string& path, const std::string& metadata = "", const std::string& more = "",
                            const std::string& version = "v1") {
    return absl::StrCat(R"({"apiVersion": ")", version, R"(", "metadata": {"uid": ")", path.substr(path.rfind('/') + 1),
                        "\"", metadata, "}", more, "}");
  }
  void Store(const std::string& path, const std::string& value) {
    archived_[path] = {"/registry/" + path, value, static_cast<int64_t>(archived_.size()) + 2};
  }
  void Archive(const std::string& path, const std::string& metadata = "", const std::string& more = "") {
    Store(path, Object(path, metadata, more));
  }
  // The cluster has a key for the object's encryption.
  void Hide(const std::string& path, size_t bytes = 1) {
    Store(path, "k8s:enc:aescbc:v1:key:" + std::string(bytes, 'x'));
    Live("serviceaccounts/default/default", "k8s:enc:aescbc:v1:key:y");
  }
  void ArchiveBallast() { Archive("podtemplates/a/ballast", "", std::string(kTransactionBytesMax, ' ')); }
  void Live(const std::string& path, const std::string& value) {
    live_["/registry/" + path] = {"/registry/" + path, value, 1000};
  }

  // Returns the transactions, each as its names.
  std::vector<std::string> Plan(bool is_forced = false) {
    UndoRules rules(*this, is_forced);
    for (const auto& [path, key] : archived_) decisions_[path] = rules.Evaluate(key).value();
    rules.Finish(kTransactionBytesMax);
    needs_stop_ = rules.NeedsStoppedControllers();
    std::vector<std::tuple<uint8_t, int64_t, uint32_t, uint8_t, std::string>> order;
    for (auto& [path, decision] : decisions_) {
      if (decision.fate == kCreate) decision = rules.Conclude(archived_[path]).value();
      const UndoPlace& at = decision.place;
      if (decision.fate == kCreate)
        order.emplace_back(at.stage, at.revision, at.family, at.depth, path.substr(path.rfind('/') + 1));
    }
    std::ranges::sort(order);
    std::vector<std::string> transactions;
    for (size_t i = 0; i < order.size(); ++i) {
      const uint32_t family = std::get<2>(order[i]);
      if (i == 0 || family == 0 || family != std::get<2>(order[i - 1])) transactions.emplace_back();
      transactions.back() += (transactions.back().empty() ? "" : " ") + std::get<4>(order[i]);
    }
    return transactions;
  }

  absl::StatusOr<std::optional<UndoKey>> Find(std::string_view key) override {
    const auto found = live_.find(std::string(key));
    return found == live_.end() ? std::nullopt : std::optional(found->second);
  }
  absl::Status Visit(const std::string& prefix, absl::FunctionRef<bool(const UndoKey&)> visit) override {
    for (const auto& [key, one] : live_) {
      if (key.starts_with(prefix) && !visit(one)) break;
    }
    return absl::OkStatus();
  }

  std::map<std::string, UndoKey> archived_, live_;
  std::map<std::string, UndoDecision> decisions_;
  bool needs_stop_ = false;
};

TEST_F(UndoRulesTest, PrerequisitesComeFirstAndWithTheirOwners) {
  live_.clear();
  Archive("namespaces/a");
  Archive("secrets/a/adopted", OwnedBy("Deployment", "young"));
  Archive("pods/a/pod", OwnedBy("ReplicaSet", "set"));
  Archive("statefulsets/a/db");
  Archive("replicasets/a/set", OwnedBy("Deployment", "young"));
  Archive("persistentvolumeclaims/a/claim");
  Archive("deployments/a/young");
  Archive("serviceaccounts/a/default");
  EXPECT_THAT(Plan(), ElementsAre("a default", "claim", "young adopted", "db", "set", "pod"));
  EXPECT_TRUE(decisions_["pods/a/pod"].is_replaceable);
  EXPECT_FALSE(decisions_["secrets/a/adopted"].is_replaceable || decisions_["statefulsets/a/db"].is_replaceable);
}

TEST_F(UndoRulesTest, NoOwnerIsLaterThanItsDependent) {
  const std::vector<std::pair<std::string, std::string>> kinds = {
      {"secrets", "Secret"}, {"pods", "Pod"}, {"deployments", "Deployment"}, {"configmaps", "ConfigMap"}};
  std::mt19937 random(1);
  for (int round = 0; round < 300; ++round) {
    archived_.clear();
    decisions_.clear();
    std::string names = "abcdefghijkl";
    std::ranges::shuffle(names, random);
    std::map<char, char> owners;
    for (const char name : names) {
      const char owner = static_cast<char>('a' + random() % 16);
      if (owner < name) owners[name] = owner;
      Archive(kinds[(name + round) % 4].first + "/a/" + name,
              owner < name ? OwnedBy(kinds[(owner + round) % 4].second, {owner}) : "");
    }
    const std::vector<std::string> plan = Plan();
    const auto place = [&plan](char name) {
      return std::ranges::find_if(plan, [name](const std::string& one) { return one.contains(name); });
    };
    for (const auto& [name, owner] : owners)
      ASSERT_TRUE(place(owner) <= place(name) && place(name) != plan.end()) << round;
  }
}

TEST_F(UndoRulesTest, ACircleOfOwnersEnds) {
  Archive("pods/a/one", OwnedBy("Pod", "two", "v1"));
  Archive("pods/a/two", OwnedBy("Pod", "one", "v1"));
  EXPECT_EQ(Plan().size(), 2U);
}

TEST_F(UndoRulesTest, DependentsOfAnObjectThatWasMadeAgainStayAway) {
  Archive("deployments/a/web");
  Archive("replicasets/a/set", OwnedBy("Deployment", "web"));
  Archive("pods/a/pod", OwnedBy("ReplicaSet", "set"));
  Archive("pods/a/mirror", OwnedBy("Node", "n1", "v1"));
  Archive("pods/a/unknown", OwnedBy("Octopus", "o", "example.com/v1"));
  Live("deployments/a/web", Object("other"));
  Live("minions/n1", Object("n1"));
  EXPECT_THAT(Plan(), ElementsAre("mirror", "unknown"));
  EXPECT_EQ(decisions_["deployments/a/web"].fate, kMadeAgain);
  EXPECT_EQ(decisions_["pods/a/pod"].fate, kWithoutOwner);
}

TEST_F(UndoRulesTest, OwnersAreFoundByTheirDefinitionsOrAreCalledUnknown) {
  Archive("statefulsets/a/cache", OwnedBy("Redis", "r", "example.com/v1"));
  Archive("deployments/a/web", OwnedBy("ClusterRole", "anchor", "rbac.authorization.k8s.io/v1"));
  Archive("secrets/a/tls", OwnedBy("Ingress", "door", "networking.k8s.io/v1"));
  Archive("pods/a/unknown", OwnedBy("Octopus", "o", "example.com/v1"));
  Live(std::string(kDefinitionResource) + "/redis.example.com",
       Object("redis", "", R"(, "spec": {"names": {"kind": "Redis"}})"));
  Live("example.com/redis/a/r", Object("successor"));
  Live("ingress/a/door", Object("door"));
  EXPECT_THAT(Plan(), ElementsAre("tls", "unknown"));
  EXPECT_THAT(decisions_["pods/a/unknown"].detail, HasSubstr("cannot be checked"));
  EXPECT_FALSE(decisions_["pods/a/unknown"].is_replaceable);
  Live("example.com/redis/a/r", Object("r"));
  EXPECT_THAT(Plan(), ElementsAre("tls", "cache", "unknown"));
  EXPECT_FALSE(decisions_["statefulsets/a/cache"].is_replaceable);
}

TEST_F(UndoRulesTest, NothingComesWithoutItsNamespace) {
  Archive("namespaces/owned", OwnedBy("ClusterRole", "tenant", "rbac.authorization.k8s.io/v1"));
  Live("namespaces/ending", Object("ending", R"(, "deletionTimestamp": "2026-01-02T03:04:05Z")"));
  for (const char* space : {"a", "owned", "ending", "absent"}) Archive(absl::StrCat("secrets/", space, "/in-", space));
  EXPECT_THAT(Plan(), ElementsAre("in-a"));
  EXPECT_EQ(decisions_["secrets/owned/in-owned"].fate, kWaiting);
}

TEST_F(UndoRulesTest, WorkloadsWaitForAClaimThatSeemsUnreadable) {
  Store("persistentvolumeclaims/a/data", "k8s:enc:aescbc:v1:key:x");
  Archive("statefulsets/a/db");
  Archive("configmaps/a/settings");
  EXPECT_THAT(Plan(), ElementsAre("settings"));
  Live("serviceaccounts/default/default", "k8s:enc:aescbc:v1:key:y");
  EXPECT_THAT(Plan(), ElementsAre("data db settings"));
}

TEST_F(UndoRulesTest, AHiddenObjectComesTogetherWithAllThatMayOwnIt) {
  Hide("secrets/a/adopted");
  Archive("configmaps/a/settings");
  Archive("deployments/a/young");
  EXPECT_THAT(Plan(), ElementsAre("adopted settings young"));
  EXPECT_FALSE(needs_stop_);
}

TEST_F(UndoRulesTest, InALargePlanHiddenObjectsComeLastWithTheirDependentsAndTheirNamespace) {
  live_.clear();
  Archive("namespaces/a");
  Archive("roles/a/other");
  Hide("secrets/a/sh.helm.release.v1.web.v1", kTransactionBytesMax / 2);
  Hide("secrets/a/sh.helm.release.v1.web.v2", kTransactionBytesMax / 2);
  Hide("secrets/a/adopted");
  Hide("persistentvolumeclaims/a/data");
  Archive("configmaps/a/copy", OwnedBy("Secret", "adopted", "v1"));
  Archive("pods/a/reader", OwnedBy("ConfigMap", "copy", "v1"));
  Archive("jobs/a/unknown", OwnedBy("Octopus", "o", "example.com/v1"));
  Archive("deployments/a/young");
  EXPECT_THAT(Plan(), ElementsAre("other", "young", "a adopted copy data reader unknown", "sh.helm.release.v1.web.v1",
                                  "sh.helm.release.v1.web.v2"));
  EXPECT_FALSE(needs_stop_);
}

TEST_F(UndoRulesTest, ControllersMustStopIfTheHiddenObjectsExceedATransaction) {
  ArchiveBallast();
  Hide("secrets/a/one", kTransactionBytesMax / 2);
  EXPECT_THAT(Plan(), ElementsAre("ballast", "one"));
  EXPECT_FALSE(needs_stop_);
  Hide("secrets/a/two", kTransactionBytesMax / 2);
  Plan();
  EXPECT_TRUE(needs_stop_);
}

TEST_F(UndoRulesTest, ControllersMustStopIfTheyCouldReplaceAHiddenClaim) {
  Hide("persistentvolumeclaims/a/data");
  Archive("statefulsets/a/db");
  EXPECT_THAT(Plan(), ElementsAre("data db"));
  EXPECT_FALSE(needs_stop_);
  ArchiveBallast();
  Plan();
  EXPECT_TRUE(needs_stop_);
}

TEST_F(UndoRulesTest, OnlyAKnownSuccessorIsCalledMadeAgain) {
  Store("namespaces/a", Object("former"));
  Store("secrets/a/hidden", "k8s:enc:aescbc:v1:key:x");
  Live("secrets/a/hidden", "k8s:enc:aescbc:v1:key:y");
  Plan();
  for (const auto& [path, decision] : decisions_) EXPECT_EQ(decision.fate, kChanged) << path;
}

TEST_F(UndoRulesTest, AVolumeDependsOnItsClaimAndOnAllThatMayOwnThat) {
  const auto endangers = [this](const std::string& path) {
    return !EndangeredVolumes::Find(*this)->DependingOn({"/registry/" + path, Object(path)}).empty();
  };
  Live("persistentvolumes/disk", Object("disk", "", R"(, "spec": {"persistentVolumeReclaimPolicy": "Delete",
                                                      "claimRef": {"namespace": "a", "name": "data", "uid": "data"}})"));
  Live("persistentvolumeclaims/a/data", Object("data"));
  EXPECT_TRUE(endangers("persistentvolumeclaims/a/data"));
  EXPECT_FALSE(endangers("statefulsets/a/db"));
  Live("persistentvolumeclaims/a/data", Object("data", OwnedBy("ConfigMap", "anchor", "v1")));
  EXPECT_TRUE(endangers("configmaps/a/anchor") && endangers("example.com/redis/a/r") && endangers("clusterroles/r"));
  EXPECT_FALSE(endangers("secrets/a/password") || endangers("statefulsets/b/db"));
  Live("persistentvolumes/hidden", "k8s:enc:aescbc:v1:key:x");
  EXPECT_TRUE(endangers("statefulsets/b/db") && endangers("persistentvolumeclaims/b/data"));
  EXPECT_FALSE(endangers("secrets/a/password"));
}

TEST_F(UndoRulesTest, OnlyWhatTheClusterCanReadIsCreated) {
  Store("secrets/a/old", "k8s:enc:aescbc:v1:old:x");
  Store("secrets/a/new", "k8s:enc:aescbc:v1:new:x");
  Store("secrets/a/kms", "k8s:enc:kms:v2:vault:\x12\x03one");
  Archive("secrets/a/plain");
  Store("cronjobs/a/beta", Object("beta", "", "", "batch/v1beta1"));
  Store("example.com/widgets/a/alpha", Object("alpha", "", "", "example.com/v1alpha1"));
  Store("example.com/widgets/a/stable", Object("stable", "", "", "example.com/v1"));
  Store("example.com/gadgets/a/undefined", Object("undefined", "", "", "example.com/v1"));
  Live("secrets/b/other", "k8s:enc:aescbc:v1:new:y");
  Live("secrets/b/rotated", "k8s:enc:kms:v2:vault:\x12\x03two");
  Live("cronjobs/b/other", Object("other", "", "", "batch/v1"));
  Live(std::string(kDefinitionResource) + "/widgets.example.com",
       Object("widgets", "", R"(, "spec": {"versions": [{"name": "v1"}]})"));
  EXPECT_THAT(Plan(), ElementsAre("new stable"));
  EXPECT_THAT(decisions_["secrets/a/kms"].detail, HasSubstr("kms:v2:vault:one"));
  Plan(/*is_forced=*/true);
  for (const auto& [path, decision] : decisions_) EXPECT_EQ(decision.fate, kCreate) << path;
}

TEST_F(UndoRulesTest, AVolumeNeedsItsOwnClaim) {
  const std::string spec =
      R"(, "spec": {"persistentVolumeReclaimPolicy": "Delete", "claimRef": {"namespace": "a", "name": "data", "uid": "data"}})";
  Archive("persistentvolumes/disk", "", spec);
  Archive("persistentvolumes/released", "", spec + R"(, "status": {"phase": "Released"})");
  EXPECT_THAT(Plan(/*is_forced=*/true), ElementsAre());
  Live("persistentvolumeclaims/a/data", Object("another"));
  EXPECT_THAT(Plan(), ElementsAre());
  live_.erase("/registry/persistentvolumeclaims/a/data");
  Archive("persistentvolumeclaims/a/data", "", R"(, "spec": {"volumeName": "disk"})");
  EXPECT_THAT(Plan(), ElementsAre("data", "disk"));
  EXPECT_EQ(decisions_["persistentvolumeclaims/a/data"].detail, "");
}

TEST_F(UndoRulesTest, ServicesCollideOnlyInTheirAddresses) {
  Archive("services/specs/a/headless", "", R"(, "spec": {"clusterIP": "None", "ports": [{"port": 80}]})");
  Archive("services/specs/a/port", "", R"(, "spec": {"healthCheckNodePort": 30001})");
  Live("services/specs/b/other",
       Object("other", "", R"(, "spec": {"clusterIPs": ["None"], "ports": [{"port": 80}, {"nodePort": 30001}]})"));
  EXPECT_THAT(Plan(), ElementsAre("headless"));
  EXPECT_EQ(decisions_["services/specs/a/port"].detail, "b/other has the node port 30001");
}

TEST_F(UndoRulesTest, CompressedObjectsAreCheckedLikeOthers) {
  Live("pods/a/present", Object("present"));
  Store("pods/a/present", CompressObject(Object("present")));
  Store("pods/a/sound", CompressObject(Object("sound")));
  Store("pods/a/orphan", CompressObject(Object("orphan", OwnedBy("ReplicaSet", "absent"))));
  Store("pods/a/ending", CompressObject(Object("ending", R"(, "deletionTimestamp": "2026-01-02T03:04:05Z")")));
  Store("pods/a/later", CompressObject(Object("later")).replace(4, 1, "\2"));
  EXPECT_THAT(Plan(), ElementsAre("sound"));
  EXPECT_EQ(decisions_["pods/a/present"].fate, kEqual);
  EXPECT_EQ(decisions_["pods/a/later"].fate, kUnreadable);
}

}  // namespace
}  // namespace regent::server
