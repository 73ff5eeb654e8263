#include "server/base/net/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <memory>
#include <set>
#include <string_view>

#include "server/base/net/socket.h"

namespace regent::server {
namespace {

// Addresses for documentation (RFC 5737, RFC 3849): only the default route leads there.
constexpr const char* kFarIpv4 = "192.0.2.1";
constexpr const char* kFarIpv6 = "2001:db8::1";
// VirtualBox and QEMU give this address to the NAT card of every guest, and no other machine can connect to it.
constexpr std::string_view kNatOfGuests = "10.0.2.15";
// How the names begin that container runtimes, libvirt and the network plugins of Kubernetes give to their cards.
constexpr auto kContainerCards =
    std::to_array<std::string_view>({"cali", "cilium", "cni", "docker", "flannel", "kube-", "lxc", "lxdbr",
                                     "nodelocaldns", "podman", "tunl", "veth", "virbr", "vxlan.calico", "weave"});

bool IsIpv4(const std::string& address) { return address.find(':') == std::string::npos; }

// Not a loopback address, and not one that is valid only together with the name of a card.
bool CanBePublished(const std::string& address) {
  return !address.empty() && !address.starts_with("127.") && address != "::1" && !address.starts_with("fe80:");
}

// Docker names the bridge of a network "br-" and 12 digits of its ID. Other bridges, such as br-lan, may lead anywhere.
bool LeadsToOtherMachines(std::string_view card) {
  const bool is_of_docker = card.starts_with("br-") && card.size() == IFNAMSIZ - 1;
  return card != "lo" && !is_of_docker &&
         std::ranges::none_of(kContainerCards, [card](std::string_view begin) { return card.starts_with(begin); });
}

std::string Text(int family, const void* bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_ntop(family, bytes, text.data(), text.size()) == nullptr ? "" : text.data();
}

std::string Text(const sockaddr* address) {
  return address->sa_family == AF_INET ? Text(AF_INET, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr)
                                       : Text(AF_INET6, &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr);
}

// An IPv6 address has many spellings. Any other text stays as it is.
std::string Canonical(const std::string& text) {
  in6_addr bytes{};
  return inet_pton(AF_INET6, text.c_str(), &bytes) == 1 ? Text(AF_INET6, &bytes) : text;
}

// Connecting a UDP socket sends nothing: the system only chooses the route and the source address.
std::string SourceAddress(const std::string& other) {
  sockaddr_in ipv4{.sin_family = AF_INET, .sin_port = htons(1)};
  sockaddr_in6 ipv6{.sin6_family = AF_INET6, .sin6_port = htons(1)};
  const bool is_ipv4 = inet_pton(AF_INET, other.c_str(), &ipv4.sin_addr) == 1;
  if (!is_ipv4 && inet_pton(AF_INET6, other.c_str(), &ipv6.sin6_addr) != 1) return "";
  const OwnedFd fd(socket(is_ipv4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (fd.get() < 0) return "";
  if (!is_ipv4) {
    constexpr int kAddressPreferences = 72,
                  kPublic = 2;  // IPV6_ADDR_PREFERENCES, IPV6_PREFER_SRC_PUBLIC of <linux/in6.h>
    setsockopt(fd.get(), IPPROTO_IPV6, kAddressPreferences, &kPublic, sizeof kPublic);
  }
  const int connected = is_ipv4 ? connect(fd.get(), reinterpret_cast<sockaddr*>(&ipv4), sizeof ipv4)
                                : connect(fd.get(), reinterpret_cast<sockaddr*>(&ipv6), sizeof ipv6);
  return connected == 0 ? LocalHost(fd.get()) : "";
}

// In the kernel's order. An alias such as eth0:1 counts as its card.
std::vector<CardAddress> AllAddresses() {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owned(first, &freeifaddrs);
  std::vector<CardAddress> all;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    if ((one->ifa_flags & IFF_UP) == 0 || one->ifa_addr == nullptr) continue;
    if (one->ifa_addr->sa_family != AF_INET && one->ifa_addr->sa_family != AF_INET6) continue;
    const std::string label = one->ifa_name;
    all.push_back({Text(one->ifa_addr), label.substr(0, label.find(':'))});
  }
  return all;
}

// getifaddrs does not tell them. A line has 32 digits, the card's index, the prefix length, the scope, flags and the card.
std::set<std::string> TemporaryAddresses() {
  constexpr unsigned kTemporary = 1;  // IFA_F_TEMPORARY
  std::set<std::string> temporary;
  std::ifstream table("/proc/net/if_inet6");
  std::string digits, other;
  for (unsigned flags = 0; table >> digits >> other >> other >> other >> std::hex >> flags >> other;) {
    for (size_t at = 4; at < digits.size(); at += 5) digits.insert(at, ":");
    if ((flags & kTemporary) != 0) temporary.insert(Canonical(digits));
  }
  return temporary;
}

}  // namespace

std::vector<CardAddress> CardAddresses() {
  std::vector<CardAddress> all = AllAddresses();
  const std::set<std::string> temporary = TemporaryAddresses();
  std::erase_if(
      all, [&](const CardAddress& one) { return !CanBePublished(one.address) || temporary.contains(one.address); });
  std::stable_partition(all.begin(), all.end(), [](const CardAddress& one) { return IsIpv4(one.address); });
  return all;
}

std::vector<CardAddress> Candidates(const std::vector<CardAddress>& all) {
  std::vector<CardAddress> candidates;
  for (const CardAddress& one : all) {
    if (LeadsToOtherMachines(one.card) && std::ranges::count(candidates, one.card, &CardAddress::card) == 0)
      candidates.push_back(one);
  }
  return candidates;
}

std::string FindAddress(const std::string& wanted, const std::vector<CardAddress>& all) {
  const std::string address = Canonical(wanted);
  const auto found =
      std::ranges::find_if(all, [&](const CardAddress& one) { return one.address == address || one.card == wanted; });
  return found == all.end() ? "" : found->address;
}

std::string ListAddresses(const std::vector<CardAddress>& addresses) {
  std::string list;
  for (const CardAddress& one : addresses) list += (list.empty() ? "" : ", ") + one.address + " (" + one.card + ")";
  return list;
}

absl::StatusOr<std::string> GuessAddress(const std::string& by_default_route, const std::vector<CardAddress>& all) {
  if (!by_default_route.empty() && by_default_route != kNatOfGuests) return by_default_route;
  std::vector<CardAddress> candidates = Candidates(all);
  if (candidates.empty()) candidates = all;
  const bool has_ipv4 = std::ranges::any_of(candidates, IsIpv4, &CardAddress::address);
  std::erase_if(candidates, [&](const CardAddress& one) {
    return (has_ipv4 && !IsIpv4(one.address)) || one.address == by_default_route;
  });
  if (candidates.size() == 1 || (!candidates.empty() && !by_default_route.empty())) return candidates[0].address;
  if (!by_default_route.empty()) return by_default_route;
  if (candidates.empty()) return absl::NotFoundError("this machine has no network address");
  return absl::FailedPreconditionError(
      "this machine has several addresses and no default route: " + ListAddresses(candidates) +
      ". Choose the one that the other machines reach, for example with --address=" + candidates[0].card);
}

std::string AddressOfDefaultRoute() {
  for (const char* far : {kFarIpv4, kFarIpv6}) {
    if (std::string own = SourceAddress(far); CanBePublished(own)) return own;
  }
  return "";
}

absl::StatusOr<std::string> OwnAddress() {
  const std::string by_default_route = AddressOfDefaultRoute();
  // Listing the addresses takes long on a machine with many containers.
  const bool needs_list = by_default_route.empty() || by_default_route == kNatOfGuests;
  return GuessAddress(by_default_route, needs_list ? CardAddresses() : std::vector<CardAddress>());
}

std::string AddressTowards(const std::string& other) {
  const std::string own = SourceAddress(other);
  return CanBePublished(own) && own != Canonical(other) ? own : "";
}

std::map<std::string, std::string> LocalAddresses() {
  std::map<std::string, std::string> addresses;
  for (const CardAddress& one : AllAddresses()) {
    if (one.card != "lo") addresses[one.address] = one.card;
  }
  return addresses;
}

}  // namespace regent::server
