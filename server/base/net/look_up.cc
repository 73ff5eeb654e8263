#include "server/base/net/look_up.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <memory>

namespace regent::server {

absl::StatusOr<std::vector<std::string>> LookUp(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &list); error != 0) {
    return absl::UnavailableError("lookup " + host + ": " + gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(list, freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    const void* bytes = nullptr;
    if (one->ai_family == AF_INET) bytes = &reinterpret_cast<const sockaddr_in*>(one->ai_addr)->sin_addr;
    if (one->ai_family == AF_INET6) bytes = &reinterpret_cast<const sockaddr_in6*>(one->ai_addr)->sin6_addr;
    if (bytes == nullptr) continue;
    addresses.push_back(inet_ntop(one->ai_family, bytes, text.data(), text.size()));
  }
  if (addresses.empty()) return absl::UnavailableError("lookup " + host + ": no address");
  return addresses;
}

absl::StatusOr<std::vector<ServiceRecord>> LookUpService(const std::string& name) {
  constexpr int kPortAt = 4, kHostAt = 6;  // after the priority and the weight
  std::vector<ServiceRecord> records;
  std::vector<unsigned char> answer(NS_MAXMSG);
  const int size = res_search(name.c_str(), ns_c_in, ns_t_srv, answer.data(), NS_MAXMSG);
  if (size < 0 && (h_errno == HOST_NOT_FOUND || h_errno == NO_DATA)) return records;
  if (size < 0) return absl::UnavailableError("lookup " + name + ": no name server answers");
  const absl::Status malformed = absl::UnavailableError("lookup " + name + ": the answer is malformed");
  ns_msg message{};
  if (ns_initparse(answer.data(), std::min(size, NS_MAXMSG), &message) != 0) return malformed;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (ns_parserr(&message, ns_s_an, i, &record) != 0) return malformed;
    if (ns_rr_type(record) != ns_t_srv) continue;
    std::array<char, NS_MAXDNAME> host{};
    if (ns_rr_rdlen(record) <= kHostAt || dn_expand(ns_msg_base(message), ns_msg_end(message),
                                                    ns_rr_rdata(record) + kHostAt, host.data(), NS_MAXDNAME) < 0) {
      return malformed;
    }
    records.push_back({.host = host.data(), .port = static_cast<uint16_t>(ns_get16(ns_rr_rdata(record) + kPortAt))});
  }
  return records;
}

}  // namespace regent::server
