// Connects a node with the other members: the transport, and the gatekeeper that decides who may connect.
//
// It also keeps the addresses (server/peer/address_keeper.h) and the member file (server/start/member_file.h) up to date.
//
// Owner: the raft loop, unless a member says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/settings.h"
#include "server/node/node.h"
#include "server/peer/address_keeper.h"
#include "server/peer/gatekeeper.h"
#include "server/peer/introductions.h"
#include "server/peer/member_keys.h"
#include "server/peer/tcp_transport.h"
#include "server/runtime/loop.h"
#include "server/runtime/metrics.h"
#include "server/start/member_file_keeper.h"
#include "server/start/node_storage.h"
#include "server/witnesses.h"

namespace regent::server {

class PeerNetwork {
 public:
  struct Events {
    std::function<void()> on_removed;                      // as NodeOptions::on_removed; on the transport's thread
    std::function<void(const std::string& why)> on_fatal;  // this process must end
    std::function<void()> on_restart;                      // the process must be replaced; on the background loop
    std::function<void(ByteStream, const std::string& key)> on_http2;  // as in TransportEvents
  };
  struct Loops {
    Loop& raft;
    Loop& background;  // for questions to other members, which block
  };

  // Binds `listen`. `seed` must be random. Everything that is passed by reference must outlive the network.
  static absl::StatusOr<std::unique_ptr<PeerNetwork>> Open(const Settings& settings, const NodeStorage& storage,
                                                           std::vector<PeerUrl> listen, uint64_t seed, Loops loops,
                                                           Metrics& metrics);

  Transport& transport() { return *transport_; }
  const std::string& key() const { return key_; }  // as NodeOptions::key

  // Call it before the node starts, with the members in the store.
  void Attach(Node& node, const std::vector<api::Member>& members);
  // For NodeOptions::on_members.
  void SetMembers(const std::vector<api::Member>& members);
  // For NodeOptions::current_peer_urls.
  std::vector<std::string> CurrentPeerUrls() const;
  // Call it when the node has become ready.
  void UpdateMemberFile();
  // For NodeOptions::on_removed; on any thread.
  void OnRemoved();

  // For NodeOptions::on_spare; on any thread.
  void BecomeSpare();

  // For NodeOptions::on_left_behind.
  void Return(raft::NodeId through);

  // Messages from other members must find a running node, so start the network last.
  void Start(Events events);
  void Stop();

 private:
  PeerNetwork(const Settings& settings, const NodeStorage& storage, Loops loops);

  Introductions::Environment ForIntroductions(Loop& background);
  TransportEvents MakeEvents();
  // On the transport's thread:
  std::optional<Refusal> Judge(const Hello& hello, KeyMatch key);
  bool ListensTo(raft::NodeId peer) const;
  void OnRefused(raft::NodeId peer, const Refusal& refusal);

  std::vector<api::Member> WithOwnKey(std::vector<api::Member> members) const;
  AddressKeeper::Environment ForAddresses();
  void CheckMemberFile();
  void CheckReachable() const;

  const Settings settings_;
  const storage::NodeFacts facts_;
  const std::optional<TlsOptions> tls_;
  const bool has_joined_now_;  // with a token, at this start
  std::string key_;
  const NodeStorage& storage_;
  storage::Files& files_;
  Loop& raft_loop_;
  Loop& background_;
  std::unique_ptr<TcpTransport> transport_;
  Node* node_ = nullptr;  // set by Attach
  Events events_;

  MemberKeys keys_;
  Gatekeeper gatekeeper_;
  Introductions introductions_;
  std::optional<AddressKeeper> addresses_;       // set by Open
  std::optional<MemberFileKeeper> member_file_;  // only for a node that repairs itself
  std::optional<Witnesses> witnesses_;           // likewise; set by Attach
  std::vector<api::Member>
      later_members_;  // of the cluster that has continued without this member, as a witness named them
  std::atomic<bool> was_reached_{false};  // a member has connected to this one
  std::atomic<bool> becomes_spare_{false};
};

}  // namespace regent::server
