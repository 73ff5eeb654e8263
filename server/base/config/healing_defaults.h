// The defaults that --self-healing and --join change, so that these flags are enough to start a member:
//
//   --name                         the host name in lower case, which is also the name of the Kubernetes node
//   --data-dir                     unchanged: the default does not follow the new name
//   --listen-peer-urls             https on port 2380 of all addresses, IPv4 and IPv6
//   --initial-advertise-peer-urls  the same port at --address, or else at a guess (server/base/net/own_address.h)
//   --peer-auto-tls                true, unless --peer-cert-file is set: the member creates its own key
//   --listen-client-urls           unix://DATA/client/client.sock or --client-socket, which is private
//   --advertise-client-urls        the same
//   --listen-metrics-urls          http://127.0.0.1:2381, with the status page
//
// An option that is given keeps its value.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/flags.h"
#include "server/base/net/own_address.h"

namespace regent::server {

inline constexpr uint16_t kDefaultPeerPort = 2380;

// What the defaults depend on.
struct Machine {
  std::string host_name;
  absl::StatusOr<std::string> address;  // OwnAddress()
  std::vector<CardAddress> cards = {};  // CardAddresses()
};
Machine ThisMachine();

// Has no effect without --self-healing and --join. Fails if the first node of a cluster must choose between addresses.
absl::Status SetHealingDefaults(const Machine& machine, ParsedFlags& flags);

// Whether a listener with this URL accepts connections to all addresses of the machine.
bool IsEveryAddress(const Url& url);

// The absolute path of the socket for clients on this machine. It has a directory of its own, so that a container can
// mount this directory without getting the control socket and the member's key.
std::string ClientSocketPath(const Settings& settings);

// The member's name by default: lower case, as Kubernetes names its nodes.
std::string DefaultName(const std::string& host_name);

}  // namespace regent::server
