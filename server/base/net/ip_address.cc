#include "server/base/net/ip_address.h"

#include <arpa/inet.h>

namespace regent::server {

bool IsIpAddress(const std::string& host) {
  in6_addr bytes;  // large enough for both families
  return inet_pton(AF_INET, host.c_str(), &bytes) == 1 || inet_pton(AF_INET6, host.c_str(), &bytes) == 1;
}

}  // namespace regent::server
