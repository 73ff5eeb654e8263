// The incoming connections whose hello has not been accepted yet. Their number is limited: a new connection above the
// limit closes the oldest one. Connections from the members' own addresses have separate slots, so that a host that
// opens many silent connections cannot keep a member from reconnecting. Any other address has only a few slots, so that
// it cannot keep newcomers at other addresses from joining, either.
//
// Owner: the transport's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/transport/peer/peer_url.h"

namespace regent::server {

class SilentConnections {
 public:
  static constexpr size_t kFromOneAddressMax = 8;

  // A quarter of the slots is reserved for the members' addresses.
  explicit SilentConnections(size_t connections_max)
      : others_max_(connections_max - connections_max / 4), members_max_(connections_max / 4) {}

  void SetMembers(const PeerUrls& members);
  // Reports the addresses that a host name resolved to.
  void OnAddresses(const std::string& host, const std::vector<std::string>& addresses);

  // Adds a connection. `id` must be greater than all earlier ones; `address` is the peer's, without the port. Returns
  // the connection to close if there are too many.
  std::optional<uint64_t> Add(uint64_t id, const std::string& address);
  void Remove(uint64_t id);
  bool empty() const { return from_members_.empty() && from_others_.empty(); }

 private:
  bool IsMembers(const std::string& address) const;

  const size_t others_max_;
  const size_t members_max_;
  std::map<std::string, std::set<std::string>> members_;  // hosts in the members' URLs, with their addresses
  std::set<uint64_t> from_members_;
  std::map<uint64_t, std::string> from_others_;  // with their addresses
};

}  // namespace regent::server
