#include "server/net/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "server/net/socket.h"

namespace regent::server {
namespace {

// Addresses for documentation (RFC 5737, RFC 3849): only the default route leads there.
constexpr const char* kFarIpv4 = "192.0.2.1";
constexpr const char* kFarIpv6 = "2001:db8::1";

std::string Text(const sockaddr* address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  const void* bytes = address->sa_family == AF_INET
                          ? static_cast<const void*>(&reinterpret_cast<const sockaddr_in*>(address)->sin_addr)
                          : &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
  return inet_ntop(address->sa_family, bytes, text.data(), text.size()) == nullptr ? "" : text.data();
}

// Connecting a UDP socket sends nothing: the system only chooses the route and the source address.
std::string SourceAddress(sockaddr* target, socklen_t size_bytes) {
  const OwnedFd fd(socket(target->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (fd.get() < 0) return "";
  if (target->sa_family == AF_INET6) {
    constexpr int kAddressPreferences = 72,
                  kPublic = 2;  // IPV6_ADDR_PREFERENCES, IPV6_PREFER_SRC_PUBLIC of <linux/in6.h>
    setsockopt(fd.get(), IPPROTO_IPV6, kAddressPreferences, &kPublic, sizeof kPublic);
  }
  sockaddr_storage source{};
  socklen_t source_bytes = sizeof source;
  if (connect(fd.get(), target, size_bytes) != 0 ||
      getsockname(fd.get(), reinterpret_cast<sockaddr*>(&source), &source_bytes) != 0) {
    return "";
  }
  return Text(reinterpret_cast<sockaddr*>(&source));
}

}  // namespace

std::map<std::string, std::string> LocalAddresses() {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owned(first, &freeifaddrs);
  std::map<std::string, std::string> addresses;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    const bool is_usable = (one->ifa_flags & IFF_UP) != 0 && (one->ifa_flags & IFF_LOOPBACK) == 0;
    if (is_usable && one->ifa_addr != nullptr &&
        (one->ifa_addr->sa_family == AF_INET || one->ifa_addr->sa_family == AF_INET6)) {
      addresses[Text(one->ifa_addr)] = one->ifa_name;
    }
  }
  return addresses;
}

absl::StatusOr<std::string> OwnAddress() {
  sockaddr_in ipv4{.sin_family = AF_INET, .sin_port = htons(1)};
  inet_pton(AF_INET, kFarIpv4, &ipv4.sin_addr);
  if (std::string own = SourceAddress(reinterpret_cast<sockaddr*>(&ipv4), sizeof ipv4); !own.empty()) return own;
  sockaddr_in6 ipv6{.sin6_family = AF_INET6, .sin6_port = htons(1)};
  inet_pton(AF_INET6, kFarIpv6, &ipv6.sin6_addr);
  if (std::string own = SourceAddress(reinterpret_cast<sockaddr*>(&ipv6), sizeof ipv6); !own.empty()) return own;
  std::vector<std::string> addresses;
  for (const auto& [address, interface] : LocalAddresses()) {
    if (address.find(':') == std::string::npos) addresses.push_back(address);
  }
  if (addresses.size() == 1) return addresses[0];
  if (addresses.empty()) return absl::NotFoundError("this machine has no network address");
  std::string list;
  for (const std::string& address : addresses) list += (list.empty() ? "" : ", ") + address;
  return absl::FailedPreconditionError("this machine has several addresses and no default route: " + list +
                                       ". Choose one: --initial-advertise-peer-urls=https://ADDRESS:2380");
}

}  // namespace regent::server
