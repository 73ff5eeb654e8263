// Checks and advice about this machine's IP address, for the setup commands `regent init` and `regent join`. A machine
// with several network interfaces (*cards*) may advertise an address that its peers cannot reach, so the operator can
// choose an address or a card with --address.
//
// All functions are pure. `settings` is the environment file of the systemd service, and `all` is the list of this
// machine's addresses from CardAddresses().
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/base/config/environment_file.h"
#include "server/base/net/own_address.h"
#include "server/transport/peer/join_token.h"

namespace regent::server {

// The variable in `settings` that stores --address.
inline constexpr const char* kAddressVariable = "ETCD_ADDRESS";

// Whether the settings already fix the node's peer URLs, so that --address has no effect.
bool NamesPeerUrls(const EnvironmentFile& settings);

// Refuses `wanted`, the value of --address, if the service would ignore it: the peer URLs are fixed, or this machine
// has no such address or card.
absl::Status CheckAddress(const std::string& wanted, const EnvironmentFile& settings,
                          const std::vector<CardAddress>& all);

// Refuses to join through an address at which this machine would only reach itself. That happens if all machines have
// the same address on their NAT cards.
absl::Status CheckTargetIsElsewhere(const JoinTarget& target, const EnvironmentFile& settings,
                                    const std::vector<CardAddress>& all);

// Refuses to guess the address for Kubernetes if the machine has several networks. A Regent node corrects a wrong guess
// later, but kubeadm writes the address into certificates and manifests.
absl::Status CheckOnlyAddress(const std::vector<CardAddress>& all);

// The address in the peer URLs of `json`, the status of one node. Empty if none of them is in `own`, from
// LocalAddresses().
std::string AddressInNodeStatus(const std::string& json, const std::map<std::string, std::string>& own);

// For a single node that has guessed its own address: returns lines for the operator that list the addresses of the
// other cards. Empty if there are none.
std::string DescribeAlternatives(const std::string& guessed, const std::vector<CardAddress>& all);

}  // namespace regent::server
