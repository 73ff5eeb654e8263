// The address at which other machines reach this one. All addresses are IP addresses without brackets.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

struct CardAddress {
  std::string address;
  std::string card;  // the name of the network interface
};

// The addresses that can be published: IPv4 first, and the primary address of a card before its others. Leaves out loopback
// and link-local IPv6 addresses, and temporary IPv6 addresses, which change every day.
std::vector<CardAddress> CardAddresses();

// The first address of each card that may lead to other machines. The cards of container networks do not. Pure.
std::vector<CardAddress> Candidates(const std::vector<CardAddress>& all);

// The value of --address, an IP address or the name of a card, as one of `all`; empty if it is none of them. Pure.
std::string FindAddress(const std::string& wanted, const std::vector<CardAddress>& all);

// "10.0.0.1 (eth0), 10.8.0.1 (wg0)"
std::string ListAddresses(const std::vector<CardAddress>& addresses);

// The best guess of a node that has met no other one: the address of the default route, or else the only candidate. An IPv6
// address is a candidate only if no IPv4 address is. Pure.
//
// Errors: NotFound if the machine has no network; FailedPrecondition, with the candidates, if there are several.
absl::StatusOr<std::string> GuessAddress(const std::string& by_default_route, const std::vector<CardAddress>& all);
// IPv4 takes precedence. Empty if there is no default route, or if its address cannot be published.
std::string AddressOfDefaultRoute();
// GuessAddress for this machine.
absl::StatusOr<std::string> OwnAddress();

// The address from which this machine sends to the IP address `other`. Sends nothing. Empty if there is no route, or if the
// result is of no use to a third machine, as when `other` is an address of this one.
std::string AddressTowards(const std::string& other);

// Every address of this machine except those of the loopback interface, with the name of its card.
std::map<std::string, std::string> LocalAddresses();

}  // namespace regent::server
