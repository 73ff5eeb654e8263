// Discovery on the local network: the UDP broadcasts by which nodes find members whose IP addresses have changed. An
// announcement names a member by its public key, and the datagram's source is the member's new address. Anyone can
// forge an announcement, so it only adds an address to try; the TLS connection to that address must then prove the key.
//
//   announcement := "REGENT HERE 1\n" api::Member::key        to the peer port, by UDP
//
// Owner: one loop. No function blocks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/contract/requests.h"
#include "server/base/config/settings.h"
#include "server/transport/peer/host.h"

namespace regent::server {

class Announcements {
 public:
  using Hosts = std::map<uint64_t, std::set<std::string>>;  // IP addresses, by member ID

  // Opens the socket; nothing is sent or received before. Does nothing if flags name the peer URLs, if announcements
  // are turned off, or if the cluster does not identify its members by keys.
  void Open(const Settings& settings, Host& host);

  // Broadcasts the announcement of `own`, this member, on each of these network interfaces.
  void Send(const api::Member& own, const std::set<std::string>& interfaces);
  // Returns the addresses that `members` have announced since the last call. A member may have several, because it may
  // share several networks with this node.
  Hosts Receive(const std::vector<api::Member>& members);

 private:
  std::unique_ptr<BroadcastSocket> socket_;
};

}  // namespace regent::server
