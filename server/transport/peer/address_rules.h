// If no flag names a member's peer URLs, the member finds its own IP address, and follows changes of that address, as
// with DHCP. These pure functions make the decisions for address_keeper.h: which address the member *publishes* in the
// cluster's member list, and on which network interfaces (*cards*) it broadcasts announcements when the members have
// lost contact.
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
  std::string published;                     // this member's address in the member list
  std::string wanted = {};                   // the address of --address; empty: not given, or the machine lacks it
  std::map<std::string, std::string> local;  // all addresses of this machine, each with the name of its card
  std::vector<std::string> reached;          // the local addresses to which the running members have last connected
  bool is_alone = false;                     // no other member can confirm a new address by connecting to it
  std::string by_default_route;              // the result of OwnAddress(); empty: none
};

// Returns the address to publish. Unless --address selects it or the member is alone, a new address is chosen only
// after another member has connected to it, because the address of the default route may be unreachable for the
// members, as when that route leads through a modem.
std::string ChooseAddress(const AddressFacts& facts);

// Returns the cards on which to broadcast: those through which the member was reached (`remembered`), and the card with
// the `published` address. `all` lists the machine's addresses.
// If the published address is gone, the cards may also have new names, as after a change of the hypervisor. The result
// then includes all cards that may lead to other machines, in two cases: none of the remembered cards exists, or the
// member has had no leader for 30 election timeouts (`is_late`).
std::set<std::string> ChooseCards(const std::set<std::string>& remembered, const std::string& published,
                                  const std::vector<CardAddress>& all, bool is_late);

// Returns the peer URLs to advertise, with `host` filled in for each listener that listens on all addresses.
// No two members can publish the same URL text. But another member may still be listed with this address, if the two
// have swapped addresses or if that member is switched off. So zeros are put before the port (":02380") until the text
// differs from all URLs of `others`, the other members.
std::vector<std::string> PeerUrlsAt(const Settings& settings, const std::string& host,
                                    const std::vector<api::Member>& others = {});

// The inverse of PeerUrlsAt: returns the host in `peer_urls`; empty if the URLs do not fit the settings.
std::string OwnHostIn(const Settings& settings, const std::vector<std::string>& peer_urls);

}  // namespace regent::server
