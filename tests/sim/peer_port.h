// The transport of a simulated process, in place of the sockets, TLS and framing of server/transport/peer/tcp_transport.h. As there, each
// member dials the others, compares their keys, and sends a hello that production code evaluates.
//
// Everything runs on the loop of the wires. A connection delivers in order until it breaks, and nothing afterwards.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/transport/peer/callers.h"
#include "server/transport/peer/tcp_transport.h"
#include "tests/sim/wires.h"

namespace regent::sim {

class PeerPort final : public server::TcpTransport {
 public:
  // `key`: of this process; empty: it has none.
  PeerPort(Wires& wires, Plug& plug, std::string key, server::TransportOptions options);
  ~PeerPort() override { Stop(); }

  const std::vector<server::PeerUrl>& listen() const override { return options_.listen; }
  void Start(server::TransportEvents events) override;
  // The peers see the connections close, if the machine has power and the network passes that on.
  void Stop() override;
  void SetPeers(server::PeerUrls peers) override;
  std::vector<server::PeerUrl> UrlsOf(raft::NodeId peer) const override;
  void Send(std::vector<raft::Message> messages) override;
  bool Tell(raft::NodeId to, server::PeerNote note) override;
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId peer) const override;
  std::optional<uint8_t> CommandFormatOf(raft::NodeId peer) const override;

  // For single questions to this port.
  const std::string& key() const { return key_; }
  const server::TransportOptions& options() const { return options_; }
  const server::TransportEvents& events() const { return events_; }
  // Expires when the port stops.
  std::weak_ptr<PeerPort*> running() const { return running_; }
  Plug& plug() const { return plug_; }

 private:
  struct Connection {
    Plug *from = nullptr, *to = nullptr;
    std::string from_address, to_address;
    std::weak_ptr<PeerPort*> sender, receiver;
    server::Hello hello;
    std::string key;             // of the sender
    uint8_t command_format = 0;  // of the receiver
    MonotonicTime since = {};
    std::array<MonotonicTime, 2> last_arrival = {};  // of the Raft lane and the bulk lane
    bool is_broken = false;
  };
  using Shared = std::shared_ptr<Connection>;
  struct Parcel {
    std::function<void(const server::TransportEvents&)> arrive;
    size_t bytes = 0;  // known only if a link is thin or loses large messages
    bool is_bulk = false;
  };
  struct Outgoing {
    std::vector<server::PeerUrl> urls;
    Shared open = nullptr;
    std::vector<Parcel> early = {};  // sent before the connection is open
    uint64_t turn = 0;               // of the current attempt or pause
    size_t attempts = 0;
    int failures = 0;
  };

  // Returns a task that does nothing once this port has stopped, or the turn of this peer is over.
  std::function<void()> InTurn(raft::NodeId peer, std::function<void()> task) const;
  void Later(Duration delay, std::function<void()> task);
  bool Works(const Connection& connection) const;

  // The dialling side.
  void ConnectToAll();
  void Dial(raft::NodeId peer);
  bool IsPeers(raft::NodeId peer, const std::string& key) const;
  bool CanRead(raft::NodeId peer, uint8_t command_format) const;
  void OnAnswer(const Shared& connection, const std::optional<server::Refusal>& refusal);
  void Fail(raft::NodeId peer);
  void Close(const Shared& connection);
  size_t SizeOf(raft::NodeId to, const std::function<void(std::string&)>& encode) const;
  bool Carry(raft::NodeId to, Parcel parcel);
  void Break(const Shared& connection);

  // The accepting side.
  server::KeyMatch Compare(const Connection& connection) const;
  std::optional<server::Refusal> Accept(const Shared& connection);
  bool Forget(const Shared& connection);
  void Dismiss(const Shared& connection);

  Wires& wires_;
  Plug& plug_;
  const std::string key_;
  const server::TransportOptions options_;
  server::TransportEvents events_;
  std::shared_ptr<PeerPort*> running_;
  bool has_stopped_ = false;
  std::optional<server::PeerUrls> wanted_;  // by SetPeers, and not adopted yet
  server::Callers callers_{options_};
  std::map<raft::NodeId, Outgoing> outgoing_;
  std::map<raft::NodeId, Shared> incoming_;
  uint64_t turns_ = 0;
};

}  // namespace regent::sim
