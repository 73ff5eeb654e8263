// Tells IP addresses from host names, which need a DNS lookup.
#pragma once

#include <string>

namespace regent::server {

// True for IPv4 and IPv6 addresses as text, without brackets or a port.
bool IsIpAddress(const std::string& host);

}  // namespace regent::server
