// Connects a node with the other members: the transport, and the gatekeeper that decides who may connect.
//
// It also keeps the addresses up to date (server/transport/peer/address_keeper.h), and asks other nodes for their history (history_inquiry.h).
//
// Owner: the raft loop, unless a member says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/app/history_inquiry.h"
#include "server/app/node.h"
#include "server/base/config/settings.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/startup/start/ending_rules.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/peer/address_keeper.h"
#include "server/transport/peer/gatekeeper.h"
#include "server/transport/peer/introductions.h"
#include "server/transport/peer/member_keys.h"
#include "server/transport/peer/tcp_transport.h"

namespace regent::server {

class PeerNetwork {
 public:
  struct Events {
    std::function<void(Refused)> on_refused;  // so that the process may have to end; on the transport's thread
    std::function<void()> on_changed;         // the members, the spares or the interfaces
  };
  // Everything that is passed by reference must outlive the network.
  struct Parts {
    const Settings& settings;
    const NodeStorage& storage;
    Loop& raft_loop;
    Events events;
    PeerMutants mutants;
  };

  // Binds `listen`. `seed` must be random.
  static absl::StatusOr<std::unique_ptr<PeerNetwork>> Open(Parts parts, std::vector<PeerUrl> listen, uint64_t seed,
                                                           Metrics& metrics);

  Transport& transport() { return *transport_; }
  const std::string& key() const { return key_; }  // as NodeOptions::key

  // Call it before the node starts, with the members in the store.
  void Attach(Node& node, const std::vector<api::Member>& members);
  // For NodeOptions::on_members.
  void SetMembers(const std::vector<api::Member>& members);
  // For NodeOptions::current_peer_urls.
  std::vector<std::string> CurrentPeerUrls() const;

  // Messages from other members must find a running node, so start the network last. Both from any thread.
  void Start(decltype(TransportEvents::on_http2) on_http2);
  void Stop() { transport_->Stop(); }

  // Of the cluster that has continued without this member, as a testimony named them.
  const std::vector<api::Member>& later_members() const { return later_members_; }
  // For the member file. REQUIRES: the node repairs itself.
  const std::set<std::string>& interfaces() const { return addresses_->interfaces(); }
  const std::vector<api::Member>& spares() const { return inquiry_->spares(); }
  KnownHistory history() const { return inquiry_->history(); }  // from any thread

 private:
  explicit PeerNetwork(Parts parts);

  Introductions::Environment ForIntroductions();
  TransportEvents MakeEvents();
  // On the transport's thread:
  std::optional<Refusal> Judge(const Hello& hello, KeyMatch key);
  bool ListensTo(raft::NodeId peer) const;
  void OnRefused(raft::NodeId peer, const Refusal& refusal);

  std::vector<api::Member> WithOwnKey(std::vector<api::Member> members) const;
  void AskForMembers(api::Member member, Questions::MembersDone done);
  AddressKeeper::Environment ForAddresses();
  void CheckReachable() const;

  const Parts parts_;
  const Settings& settings_ = parts_.settings;
  const storage::NodeFacts& facts_ = parts_.storage.facts;
  Host& host_ = *parts_.storage.host;
  Loop& raft_loop_ = parts_.raft_loop;
  std::string key_;
  MemberKeys keys_;
  std::unique_ptr<TcpTransport> transport_;
  Node* node_ = nullptr;  // set by Attach

  Gatekeeper gatekeeper_;
  Introductions introductions_;
  std::optional<AddressKeeper> addresses_;  // set by Open
  std::optional<HistoryInquiry> inquiry_;   // only for a node that repairs itself; set by Attach
  std::vector<api::Member> later_members_;
  std::atomic<bool> was_reached_{false};  // a member has connected to this one
};

}  // namespace regent::server
