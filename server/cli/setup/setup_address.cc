#include "server/cli/setup/setup_address.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/net/ip_address.h"
#include "server/base/runtime/printable.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"

namespace regent::server {
namespace {

constexpr const char* kAdvertised = "ETCD_INITIAL_ADVERTISE_PEER_URLS";
constexpr const char* kListeners = "ETCD_LISTEN_PEER_URLS";

// The port of the node's listener on all addresses; 0: it has none.
uint32_t PortOnEveryAddress(const EnvironmentFile& settings) {
  const std::vector<std::string> texts = absl::StrSplit(SettingIn(settings, kListeners, "https://0.0.0.0:2380"), ',');
  for (const std::string& text : texts) {
    const absl::StatusOr<Url> url = ParseUrl(text);
    if (url.ok() && IsEveryAddress(*url)) return url->port;
  }
  return 0;
}

}  // namespace

bool NamesPeerUrls(const EnvironmentFile& settings) {
  return !SettingIn(settings, kAdvertised).empty() || PortOnEveryAddress(settings) == 0;
}

absl::Status CheckAddress(const std::string& wanted, const EnvironmentFile& settings,
                          const std::vector<CardAddress>& all) {
  if (NamesPeerUrls(settings)) {
    return absl::FailedPreconditionError(
        absl::StrCat("--address would have no effect, because ", kServiceSettings, " names the node's address in ",
                     SettingIn(settings, kAdvertised).empty() ? kListeners : kAdvertised, ". Remove that line first"));
  }
  if (!FindAddress(wanted, all).empty()) return absl::OkStatus();
  const std::vector<CardAddress> candidates = Candidates(all);
  return absl::FailedPreconditionError(absl::StrCat(
      "--address=", Printable(wanted),
      IsIpAddress(wanted) ? " is not an address of this machine that others can reach. "
                          : " is neither an IP address nor a card of this machine that is up and has an address. ",
      candidates.empty() ? "Connect the machine to a network" : "Choose from " + ListAddresses(candidates),
      IsIpAddress(wanted) ? absl::StrCat(". If a router forwards the address to this machine, set ", kAdvertised,
                                         "=https://ADDRESS:2380 in ", kServiceSettings, " instead")
                          : ""));
}

absl::Status CheckTargetIsElsewhere(const JoinTarget& target, const EnvironmentFile& settings,
                                    const std::vector<CardAddress>& all) {
  if (!IsIpAddress(target.host) || FindAddress(target.host, all).empty() || target.port != PortOnEveryAddress(settings))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      target.host +
      " is an address of this machine, so it does not lead to the cluster. If the machine that printed the command has "
      "the same address, as behind NAT, put another address of that machine before the token");
}

absl::Status CheckOnlyAddress(const std::vector<CardAddress>& all) {
  const std::vector<CardAddress> candidates = Candidates(all);
  if (candidates.size() <= 1) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "this machine has several networks: ", ListAddresses(candidates),
      ". Kubernetes keeps its address, so name the card through which the other machines reach this one, for example "
      "with --address=",
      candidates[0].card));
}

std::string AddressInNodeStatus(const std::string& json, const std::map<std::string, std::string>& own) {
  nlohmann::json node = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!node.is_object()) return "";
  for (const nlohmann::json& text : node["peer_urls"]) {
    const absl::StatusOr<Url> url = ParseUrl(text.is_string() ? text.get<std::string>() : "");
    if (url.ok() && own.contains(url->host)) return url->host;
  }
  return "";
}

std::string DescribeAlternatives(const std::string& guessed, const std::vector<CardAddress>& all) {
  const auto own = std::ranges::find(all, guessed, &CardAddress::address);
  std::vector<CardAddress> others = Candidates(all);
  std::erase_if(others, [&](const CardAddress& one) { return own != all.end() && one.card == own->card; });
  if (others.empty()) return "";
  return absl::StrCat("If the other machines cannot reach ", guessed,
                      ", replace it in that command with another address of this one:\n  ", ListAddresses(others),
                      "\nTo keep the node on one card, name it, for example: regent init --address=", others[0].card,
                      "\n");
}

}  // namespace regent::server
