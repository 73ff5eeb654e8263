// Keeps the members of a cluster in contact when their IP addresses change, as with DHCP. A machine is identified by
// its public key, and an address is only a hint where to find it. These mechanisms work together:
//
//   * Each hello, the first message of a connection between members, names the sender's address, so that the receiver
//     can connect back.
//   * This member *publishes* the address at which the others reach it, by updating its peer URLs in the replicated
//     member list (address_rules.h).
//   * Publishing needs a leader. After 10 election timeouts without a leader, the member broadcasts an announcement
//     (announcements.h) every two seconds, on the network interfaces that ChooseCards selects. Receivers try the
//     sender's address after the address in the member list.
//   * Every two seconds in that state, the member also asks a connected peer for the addresses of the unreachable
//     peers. Otherwise, two members that have both moved would not meet.
//   * A spare (a node without data) sends regular reports to the members, and never broadcasts. If its reports stop,
//     the spare may have lost this member's address, so the member broadcasts an announcement every 10 election
//     timeouts.
//
// Owner: the loop in Environment.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/contract/requests.h"
#include "server/base/config/settings.h"
#include "server/transport/messages/transport.h"
#include "server/transport/peer/announcements.h"
#include "server/transport/peer/host.h"
#include "server/transport/peer/peer_url.h"
#include "server/transport/peer/questions.h"

namespace regent::server {

// Returns the IP address that a node offers to the cluster before any member has connected to it. `members` are the
// members' IP addresses. In order of preference, the result is: the address of --address; the local address of the
// route to the first of `members` that has a route; a guess. Empty: the node has no address, or flags name its peer
// URLs.
std::string OfferedAddress(const Settings& settings, Host& host, const std::vector<std::string>& members);

class AddressKeeper {
 public:
  struct Environment {
    const Settings& settings;
    Host& host;
    Loop& loop;
    const Transport& transport;
    uint64_t self = 0;  // this member's ID
    std::function<bool()> has_leader;
    std::function<bool()> misses_spare;     // whether a spare fails to report
    std::function<void(PeerUrls)> connect;  // receives all addresses to try, after each change
    // `ask` requests the member list from another member. `publish` proposes new peer URLs for this member. Both call
    // `done` on the loop, whatever the outcome.
    std::function<void(const api::Member&, Questions::MembersDone done)> ask;
    std::function<void(std::vector<std::string> peer_urls, std::function<void()> done)> publish;
  };

  // `interfaces` and `remembered`, the last known members, come from the member file, a small file that the node keeps
  // apart from its store. After a power failure, that file can be newer than the store.
  AddressKeeper(Environment environment, std::set<std::string> interfaces, const std::vector<api::Member>& remembered);

  void Start();                                       // does nothing if flags name the peer URLs
  void SetMembers(std::vector<api::Member> members);  // call it whenever the member list changes
  // The member `by` has connected to this machine at the address `local_host`.
  void OnReached(raft::NodeId by, const std::string& local_host);
  // The network interfaces through which members have reached this machine, to be saved in the member file.
  const std::set<std::string>& interfaces() const { return interfaces_; }

 private:
  void Tick();
  void Connect() const;
  void Publish(const api::Member& own);
  void Announce(const api::Member& own);
  void Listen();
  void AskForAddresses();
  void OnAddresses(const std::vector<api::Member>& theirs);
  bool IsConnected(raft::NodeId peer) const { return environment_.transport.ConnectedSince(peer).has_value(); }

  const Environment environment_;
  const Settings& settings_ = environment_.settings;
  std::set<std::string> interfaces_;
  std::vector<api::Member> members_;
  PeerUrls hints_;  // from announcements and the member file
  PeerUrls told_;   // from other members' lists; kept until this member's list has a new address
  std::map<raft::NodeId, std::string> reached_;  // the local address to which each peer has last connected
  Announcements announcements_;
  MonotonicTime announce_at_, call_spares_at_;
  MonotonicTime had_leader_at_;
  std::string wanted_;  // AddressFacts::wanted, as of the last listing of the machine's addresses
  bool publishing_ = false;
  bool asking_ = false;
  size_t asked_ = 0;  // counts the requests for member lists
};

}  // namespace regent::server
