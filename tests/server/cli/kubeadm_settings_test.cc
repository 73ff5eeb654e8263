// The parts of --kubernetes that need no kubeadm. The suite `distro` runs the commands.
#include "server/cli/setup/kubeadm_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "absl/strings/str_split.h"
#include "server/cli/control_arguments.h"
#include "server/cli/setup/kubernetes_tools.h"
#include "server/cli/setup/setup.h"
#include "server/cli/setup/setup_address.h"
#include "server/cli/setup/setup_kubernetes.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

KubeadmFacts FirstMachine() {
  return {.socket = "/var/lib/regent/client/client.sock",
          .version = "v1.34.3",
          .proxy_port = 7445,
          .api_port = 6443,
          .address = "10.0.0.1",
          .default_address = "10.0.0.1",
          .local_addresses = {{"10.0.0.1", "eth0"}, {"10.8.0.1", "wg0"}}};
}

KubeadmFacts SecondMachine() {
  KubeadmFacts facts = FirstMachine();
  facts.join = KubeadmJoin{"127.0.0.1:7445", "abc.def", {"sha256:1"}, "00ff"};
  return facts;
}

std::string KubeadmDocument(const std::string& kind, const std::string& rest) {
  return "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: " + kind + "\n" + rest + "\n";
}

// The JSON at `path` in the result, where the kind is the first part of the path; or the error.
std::string KubeadmSetting(const KubeadmFacts& facts, const std::string& own, const std::string& path = "") {
  const absl::StatusOr<KubeadmSettings> made = MakeKubeadmSettings(facts, own);
  if (!made.ok()) return std::string(made.status().message());
  nlohmann::json all;
  for (const std::string& text : std::vector<std::string>(absl::StrSplit(made->text, "---\n"))) {
    const nlohmann::json document = nlohmann::json::parse(text, nullptr, false);
    if (document.is_object()) all[document.value("kind", "")] = document;
  }
  return all[nlohmann::json::json_pointer(path)].dump();
}

TEST(KubeadmSettingsTest, EveryMachineIsAWorkerBehindItsProxy) {
  EXPECT_EQ(KubeadmSetting(FirstMachine(), "", "/ClusterConfiguration/controlPlaneEndpoint"), R"("127.0.0.1:7445")");
  EXPECT_EQ(KubeadmSetting(FirstMachine(), "", "/InitConfiguration/nodeRegistration"),
            R"({"ignorePreflightErrors":["ExternalEtcdVersion"],"taints":[]})");
  EXPECT_EQ(KubeadmSetting(SecondMachine(), "", "/JoinConfiguration/nodeRegistration/taints"), "[]");
  EXPECT_EQ(KubeadmSetting(SecondMachine(), "", "/JoinConfiguration/controlPlane"),
            R"({"certificateKey":"00ff","localAPIEndpoint":{"advertiseAddress":"10.0.0.1","bindPort":6443}})");
}

TEST(KubeadmSettingsTest, TheKubeletFollowsAnAddressOnASecondCard) {
  KubeadmFacts facts = FirstMachine();
  facts.address = "fd00::1";
  EXPECT_EQ(KubeadmSetting(facts, "", "/InitConfiguration/nodeRegistration/kubeletExtraArgs"),
            R"([{"name":"node-ip","value":"fd00::1"}])");
  EXPECT_EQ(KubeadmSetting(facts, "", "/ClusterConfiguration/networking/serviceSubnet"), R"("fd00:10:96::/112")");
  const std::string own =
      KubeadmDocument("JoinConfiguration", "controlPlane: {localAPIEndpoint: {advertiseAddress: 10.8.0.1}}");
  EXPECT_EQ(KubeadmSetting(SecondMachine(), own, "/JoinConfiguration/nodeRegistration/kubeletExtraArgs/0/value"),
            R"("10.8.0.1")");
}

TEST(KubeadmSettingsTest, AChosenNameAlsoNamesTheNodeOfKubernetes) {
  KubeadmFacts facts = SecondMachine();
  facts.node_name = "Shop_4";
  EXPECT_EQ(KubeadmSetting(facts, "", "/JoinConfiguration/nodeRegistration/name"), R"("shop-4")");
}

TEST(KubeadmSettingsTest, TheOperatorsSettingsStay) {
  const std::string kubelet = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 50\n";
  const std::string own =
      "# ours\n" + KubeadmDocument("ClusterConfiguration", R"(certificateValidityPeriod: 100h
networking: {podSubnet: 10.9.0.0/16}
other: [on, "on", 1.5, 7, {}]
apiServer:
  extraVolumes: [{name: audit}])") +
      KubeadmDocument("InitConfiguration", "nodeRegistration: {ignorePreflightErrors: [all], criSocket: /s}") +
      KubeadmDocument("JoinConfiguration", "nodeRegistration: {taints: [{key: k}]}") + "---\n" + kubelet;
  KubeadmFacts facts = FirstMachine();
  facts.has_ten_year_certificates = true;
  EXPECT_EQ(KubeadmSetting(facts, "", "/ClusterConfiguration/certificateValidityPeriod"), R"("87600h")");
  EXPECT_EQ(KubeadmSetting(facts, own, "/ClusterConfiguration/certificateValidityPeriod"), R"("100h")");
  EXPECT_EQ(KubeadmSetting(facts, own, "/ClusterConfiguration/networking"), R"({"podSubnet":"10.9.0.0/16"})");
  EXPECT_EQ(KubeadmSetting(facts, own, "/ClusterConfiguration/other"), R"([true,"on",1.5,7,{}])");
  EXPECT_EQ(KubeadmSetting(facts, own, "/ClusterConfiguration/apiServer/extraVolumes/1/name"), R"("regent")");
  EXPECT_EQ(KubeadmSetting(facts, own, "/InitConfiguration/nodeRegistration/ignorePreflightErrors"), R"(["all"])");
  EXPECT_EQ(KubeadmSetting(facts, own, "/JoinConfiguration"), "null");
  EXPECT_THAT(MakeKubeadmSettings(facts, own)->text, HasSubstr(kubelet));
  EXPECT_EQ(MakeKubeadmSettings(facts, own)->cri_socket, "/s");
  EXPECT_EQ(KubeadmSetting(SecondMachine(), own, "/JoinConfiguration/nodeRegistration/taints"), R"([{"key":"k"}])");
  EXPECT_THAT(MakeKubeadmSettings(SecondMachine(), own)->text, Not(HasSubstr("---")));
}

TEST(KubeadmSettingsTest, TheOutputOfRegentKubeadmIsAValidStart) {
  const std::string own = KubeadmDocument(
      "ClusterConfiguration", R"(etcd: {external: {endpoints: ["unix:///var/lib/regent/client/client.sock"]}}
apiServer: {extraVolumes: [{name: regent}]})");
  EXPECT_EQ(KubeadmSetting(FirstMachine(), own, "/ClusterConfiguration/apiServer/extraVolumes"),
            R"([{"name":"regent"}])");
  EXPECT_EQ(KubeadmSetting(FirstMachine(), own, "/ClusterConfiguration/etcd/external/endpoints/1"), "null");
}

TEST(KubeadmSettingsTest, ErrorsNameTheSetting) {
  const auto error = [](const std::string& own) { return KubeadmSetting(FirstMachine(), own); };
  EXPECT_THAT(error(KubeadmDocument("ClusterConfiguration", "etcd: {local: {}}")),
              HasSubstr("remove etcd from the ClusterConfiguration"));
  EXPECT_THAT(error(KubeadmDocument("InitConfiguration", "localAPIEndpoint: {bindPort: 443}")),
              HasSubstr("ETCD_KUBERNETES_API_PORT"));
  EXPECT_THAT(error("apiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration"),
              HasSubstr("kubeadm config migrate"));
  EXPECT_THAT(error("[1]"), HasSubstr("needs an apiVersion and a kind"));
  EXPECT_THAT(error(KubeadmDocument("InitConfiguration", "") + KubeadmDocument("InitConfiguration", "")),
              HasSubstr("two documents"));
  EXPECT_THAT(error(KubeadmDocument("InitConfiguration", "") + "---\na: b: c"), HasSubstr("line 6: "));
  EXPECT_THAT(error(KubeadmDocument("ClusterConfig", "")), HasSubstr("kubeadm has no kind ClusterConfig;"));
  EXPECT_THAT(error(KubeadmDocument("ClusterConfiguration", "networking: {}\nnetworking: {}")),
              HasSubstr("networking is replaced by the same key"));
  EXPECT_THAT(error(KubeadmDocument("InitConfiguration", "localAPIEndpoint: {advertiseAddress: 1.2.3.4}")),
              HasSubstr("1.2.3.4 is not an address of this machine"));
}

TEST(KubeadmSettingsTest, AllDocumentsOfAFileInUtf16AreRead) {
  std::string saved = "\xff\xfe";
  for (const char c :
       KubeadmDocument("InitConfiguration", "") + KubeadmDocument("ClusterConfiguration", "clusterName: shop"))
    saved += c == '\n' ? std::string("\r\0\n\0", 4) : std::string{c, '\0'};
  EXPECT_EQ(KubeadmSetting(FirstMachine(), saved, "/ClusterConfiguration/clusterName"), R"("shop")");
}

TEST(KubeadmSettingsTest, OnlyARepeatedAttemptIgnoresItsOwnTraces) {
  KubeadmFacts facts = SecondMachine();
  EXPECT_THAT(KubeadmSetting(facts, ""), Not(HasSubstr("Port-")));
  facts.resumes = true;
  EXPECT_THAT(KubeadmSetting(facts, ""), HasSubstr("Port-6443"));
  EXPECT_EQ(KubeadmSetting(facts, "", "/JoinConfiguration/skipPhases"), "null");
  facts.has_kubelet_joined = true;
  EXPECT_EQ(KubeadmSetting(facts, "", "/JoinConfiguration/skipPhases"), R"(["kubelet-start"])");
}

TEST(KubeadmSettingsTest, AJoinCommandIsParsed) {
  EXPECT_EQ(ParseKubeadmJoin("kubeadm join 127.0.0.1:7445 --token abc.def \\\n\t--discovery-token-ca-cert-hash "
                             "sha256:1 \n --certificate-key 00ff"),
            SecondMachine().join);
  EXPECT_EQ(ParseKubeadmJoin("kubeadm join 127.0.0.1:7445 --token abc.def"), std::nullopt);
}

TEST(KubernetesArgumentsTest, ErrorsSayWhatIsWrong) {
  EXPECT_FALSE(PlanSetup("init", {}).kubernetes.has_value());
  EXPECT_EQ(PlanSetup("join", {"a/b", "--kubernetes", "--kubeadm-config=f"}).kubernetes->config_path, "f");
  EXPECT_EQ(PlanSetup("init", {"--ten-year-certificates"}).error, "--ten-year-certificates needs --kubernetes");
  EXPECT_EQ(PlanSetup("init", {"--kubernetes", "--kubeadm-config="}).error, "--kubeadm-config needs a file");
  const ControlRequest request = *ParseControl("token", {"--kubernetes", "--ttl=10m"}).request;
  EXPECT_EQ(request.target, "/token?ttl=10m");
  EXPECT_EQ(request.kubernetes_ttl, std::chrono::minutes(10));
  EXPECT_THAT(ParseControl("token", {"--kubernetes", "--ttl=1d"}).error, HasSubstr("from 1s to 2h"));
  EXPECT_EQ(ParseControl("token", {"revoke", "--kubernetes"}).error, "revoke takes no flags");
}

TEST(KubernetesAddressTest, ItIsNeverAGuessBetweenNetworks) {
  EXPECT_TRUE(CheckOnlyAddress({{"10.0.0.1", "eth0"}, {"fd00::1", "eth0"}, {"172.17.0.1", "docker0"}}).ok());
  EXPECT_THAT(std::string(CheckOnlyAddress({{"10.0.2.15", "eth0"}, {"10.0.0.1", "eth1"}}).message()),
              HasSubstr("10.0.0.1 (eth1)"));
  const std::string node = R"({"peer_urls":["https://name:2380","https://[fd00::1]:2380"]})";
  EXPECT_EQ(AddressInNodeStatus(node, {{"fd00::1", "eth1"}}), "fd00::1");
  EXPECT_EQ(AddressInNodeStatus(node, {}), "");
  EXPECT_EQ(AddressInNodeStatus("no such node", {}), "");
}

TEST(KubernetesToolsTest, TheConfigurationIsInNoArgument) {
  const std::string script = R"(echo "$0" >&2; cat "${0#--config=}"; exit )";
  EXPECT_EQ(RunTool({"sh", "-c", script + "0"}, ToolOutput::kReturned, "secret").value(), "secret");
  EXPECT_THAT(std::string(RunTool({"sh", "-c", script + "1"}, ToolOutput::kReturned, "secret").status().message()),
              testing::MatchesRegex("sh -c has failed: --config=/proc/self/fd/[0-9]+"));
}

TEST(KubernetesOutputTest, ALeftoverBridgeIsAWarning) {
  EXPECT_EQ(DescribeLeftoverBridge({{"10.0.0.1", "eth0"}, {"10.88.0.1", "cni-podman0"}}), "");
  EXPECT_THAT(DescribeLeftoverBridge({{"10.0.0.1", "eth0"}, {"10.244.2.1", "cni0"}}),
              ::testing::AllOf(HasSubstr("10.244.2.1"), HasSubstr("reboot")));
}

TEST(KubernetesOutputTest, AFinishedMachineNamesTheOptionsThatItIgnores) {
  EXPECT_EQ(DescribeIgnoredOptions({}), "");
  EXPECT_THAT(DescribeIgnoredOptions({.has_ten_year_certificates = true}), HasSubstr("kubeadm certs renew all"));
  EXPECT_THAT(DescribeIgnoredOptions({.config_path = "f"}), HasSubstr("--kubeadm-config had no effect"));
}

TEST(KubernetesOutputTest, FlannelsManifestMustHaveThePodsSubnet) {
  const auto hint = [](const KubeadmFacts& facts, const std::string& own) {
    return DescribePodNetwork(MakeKubeadmSettings(facts, own).value().pod_subnet);
  };
  const std::string own = KubeadmDocument("ClusterConfiguration", "networking: {podSubnet: 10.50.0.0/16}");
  EXPECT_THAT(hint(FirstMachine(), ""), HasSubstr("kubectl apply --filename https://"));
  EXPECT_THAT(hint(FirstMachine(), own), HasSubstr("\"Network\" in it from 10.244.0.0/16 to 10.50.0.0/16"));
  EXPECT_THAT(hint(FirstMachine(), own), Not(HasSubstr("kubectl apply")));
  EXPECT_EQ(hint(SecondMachine(), own), "");
}

}  // namespace
}  // namespace regent::server
