// The address at which other machines reach this one.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

// Returns the address that the default route uses, without brackets. Without a default route, the only IPv4 address
// that is not loopback. Never returns a temporary IPv6 address, because it changes every day.
//
// Errors: NotFound if the machine has no network; FailedPrecondition, with the candidates, if there are several.
absl::StatusOr<std::string> OwnAddress();

// Every address of this machine except loopback, with the name of its interface.
std::map<std::string, std::string> LocalAddresses();

}  // namespace regent::server
