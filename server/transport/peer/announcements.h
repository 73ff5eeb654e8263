// The broadcasts by which nodes find members whose addresses have changed. Anybody can forge one, so it only adds an address to
// try; the key of the connection decides.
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
  using Hosts = std::map<uint64_t, std::set<std::string>>;

  // Nothing is sent or received before this call, or if the settings name an address or turn announcements off.
  void Open(const Settings& settings, Host& host);

  void Send(const api::Member& own, const std::set<std::string>& interfaces);
  // The addresses that these members have announced since the last call, by ID. A member may share several networks with this node.
  Hosts Receive(const std::vector<api::Member>& members);

 private:
  std::unique_ptr<BroadcastSocket> socket_;
};

}  // namespace regent::server
