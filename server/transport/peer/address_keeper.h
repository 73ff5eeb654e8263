// Keeps members in contact whose addresses change, as with DHCP. A key identifies a machine; an address is only a hint.
//
//   * Each hello names the address from which it is sent, so the receiver can connect back.
//   * This member publishes the address at which the others reach it (address_rules.h).
//   * After 10 election timeouts without a leader, it broadcasts an announcement every two seconds, on the cards that
//     ChooseCards names. Receivers try the sender's address after the one in the member list.
//   * At the same times, it asks a member that it reaches for the addresses of those that it does not reach. Otherwise two
//     members that have both moved would not meet.
//   * While a spare does not report, it announces itself every 10 election timeouts. Spares only listen.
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

// The address that a node offers before members have reached it: that of --address, or else the one from which it sends to the
// first of these IP addresses of members to which it has a route, or else a guess. Empty: it has none, or flags name its URLs.
std::string OfferedAddress(const Settings& settings, Host& host, const std::vector<std::string>& members);

class AddressKeeper {
 public:
  struct Environment {
    const Settings& settings;
    Host& host;
    Loop& loop;
    const Transport& transport;
    uint64_t self = 0;
    std::function<bool()> has_leader;
    std::function<bool()> misses_spare;
    std::function<void(PeerUrls)> connect;  // receives all addresses to try, after each change
    // Both call `done` on the loop, whatever the outcome.
    std::function<void(const api::Member&, Questions::MembersDone done)> ask;
    std::function<void(std::vector<std::string> peer_urls, std::function<void()> done)> publish;
  };

  // `interfaces` and `remembered` are from the member file. After a power failure, it can be newer than the store.
  AddressKeeper(Environment environment, std::set<std::string> interfaces, const std::vector<api::Member>& remembered);

  void Start();
  void SetMembers(std::vector<api::Member> members);
  void OnReached(raft::NodeId by, const std::string& local_host);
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
  PeerUrls hints_;
  PeerUrls told_;  // by other members, until this one's list has a new address
  std::map<raft::NodeId, std::string> reached_;
  Announcements announcements_;
  MonotonicTime announce_at_, call_spares_at_;
  MonotonicTime had_leader_at_;
  std::string wanted_;  // as in AddressFacts, when the addresses were last listed
  bool publishing_ = false;
  bool asking_ = false;
  size_t asked_ = 0;  // number of questions
};

}  // namespace regent::server
