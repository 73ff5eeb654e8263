// Connects a member's Node with the other members. The network owns the TCP transport, and passes the messages that
// arrive to the node. Its gatekeeper decides who may connect, and refuses peers such as clones or members of another
// cluster (server/transport/peer/gatekeeper.h).
//
// The network also follows the members' addresses when they change (server/transport/peer/address_keeper.h), and asks
// other nodes whether the cluster has continued without this member, in order to detect a split brain
// (history_inquiry.h).
//
// Owner: the raft loop, unless a comment says otherwise.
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
    // A peer has refused this member for a reason that may end the process. On the transport's thread.
    std::function<void(Refused)> on_refused;
    // The list of members, spares() or interfaces() may have changed, so the member file may need an update.
    std::function<void()> on_changed;
  };
  // Everything that is passed by reference must outlive the network.
  struct Parts {
    const Settings& settings;
    const NodeStorage& storage;
    Loop& raft_loop;
    Events events;
    PeerMutants mutants;  // deliberate bugs, for tests
  };

  // Binds the peer addresses `listen`. Then call Attach, and then Start. `seed` must be random.
  static absl::StatusOr<std::unique_ptr<PeerNetwork>> Open(Parts parts, std::vector<PeerUrl> listen, uint64_t seed,
                                                           Metrics& metrics);

  Transport& transport() { return *transport_; }
  // The SHA-256 of this member's public key. Empty if the members do not identify each other by their keys.
  const std::string& key() const { return key_; }

  // Sets the node that receives the messages. Call it before the node starts, with the members that its store lists.
  void Attach(Node& node, const std::vector<api::Member>& members);
  // Call it when the list of members changes (NodeOptions::on_members).
  void SetMembers(const std::vector<api::Member>& members);
  // The URLs at which other nodes can reach this member now (NodeOptions::current_peer_urls).
  std::vector<std::string> CurrentPeerUrls() const;

  // Messages from other members must find a running node, so start the network last. `on_http2` receives the
  // connections over which other nodes forward calls. Start and Stop may be called from any thread.
  void Start(decltype(TransportEvents::on_http2) on_http2);
  void Stop() { transport_->Stop(); }

  // If the cluster has continued without this member: its members, as another node has named them. Otherwise empty.
  const std::vector<api::Member>& later_members() const { return later_members_; }
  // The next three functions supply the member file, with which a node rejoins after losing its data
  // (server/startup/start/member_file.h). interfaces() returns the network interfaces through which other members have
  // reached this member. spares() returns the cluster's nodes without data. history() describes the latest change of
  // the members that this node has seen. REQUIRES: RepairsItself(settings), which means that the node keeps a member
  // file.
  const std::set<std::string>& interfaces() const { return addresses_->interfaces(); }
  const std::vector<api::Member>& spares() const { return inquiry_->spares(); }
  KnownHistory history() const { return inquiry_->history(); }  // from any thread

 private:
  explicit PeerNetwork(Parts parts);

  Introductions::Environment ForIntroductions();
  TransportEvents MakeEvents();
  // On the transport's thread:
  std::optional<Refusal> Evaluate(const Hello& hello, KeyMatch key);
  std::string AnswerRollCall() const;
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
