// Which address a member publishes if no flag names its peer URLs, and where it announces that address. Pure functions.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/contract/requests.h"
#include "server/base/config/settings.h"
#include "server/base/net/own_address.h"

namespace regent::server {

struct AddressFacts {
  std::string published;
  std::string wanted = {};                   // that of --address; empty: none, or the machine lacks it
  std::map<std::string, std::string> local;  // LocalAddresses()
  std::vector<std::string> reached;          // the addresses to which the running members have last connected
  bool is_alone = false;
  std::string by_default_route;  // OwnAddress(); empty: none
};

// Unless an operator wants it, an address changes only after another member has reached the new one, because the default route
// can lead through a modem.
std::string ChooseAddress(const AddressFacts& facts);

// The cards on which a member announces itself: those through which it was reached, and the one with its published address.
// If that address is gone, the cards may also have new names, as after a change of the hypervisor. The member then uses all
// candidates if it has none of the remembered cards, or if they have not helped (`is_late`).
std::set<std::string> ChooseCards(const std::set<std::string>& remembered, const std::string& published,
                                  const std::vector<CardAddress>& all, bool is_late);

// The advertised URLs, with `host` for the listeners on all addresses.
//
// No two members can publish the same text. But another member may still be listed with this address: if both have swapped
// theirs, or if it is off. As long as one of `others` has the URL, the port gets a leading zero.
std::vector<std::string> PeerUrlsAt(const Settings& settings, const std::string& host,
                                    const std::vector<api::Member>& others = {});

// The inverse; empty if the URLs do not fit the settings.
std::string OwnHostIn(const Settings& settings, const std::vector<std::string>& peer_urls);

}  // namespace regent::server
