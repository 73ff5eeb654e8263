// What `regent init` and `regent join` say about the addresses of this machine. Pure functions; `all` is CardAddresses().
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/base/config/environment_file.h"
#include "server/base/net/own_address.h"
#include "server/transport/peer/join_token.h"

namespace regent::server {

inline constexpr const char* kAddressVariable = "ETCD_ADDRESS";

// Whether the settings of the service name the node's peer URLs, so that --address has no effect.
bool NamesPeerUrls(const EnvironmentFile& settings);

// Refuses a value of --address that the service would ignore.
absl::Status CheckAddress(const std::string& wanted, const EnvironmentFile& settings,
                          const std::vector<CardAddress>& all);

// Refuses a target at which this machine would only reach itself, as if the NAT cards of all machines have the same address.
absl::Status CheckTargetIsElsewhere(const JoinTarget& target, const EnvironmentFile& settings,
                                    const std::vector<CardAddress>& all);

// Lines that show the alternatives to the address that a single node has guessed. Empty if there are none.
std::string DescribeAlternatives(const std::string& guessed, const std::vector<CardAddress>& all);

}  // namespace regent::server
