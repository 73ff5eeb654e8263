// The seam for the network between members. A single node has no peers: it uses NullTransport.
#pragma once

#include <optional>
#include <vector>

#include "raft/message.h"
#include "server/base/runtime/loop.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

class Transport {
 public:
  virtual ~Transport() = default;
  // Sends messages. They may be lost, repeated, delayed and reordered. Called on the raft loop; must not block.
  virtual void Send(std::vector<raft::Message> messages) = 0;
  // Sends a note, which is never repeated. From any thread. False: it will certainly not arrive.
  virtual bool Tell(raft::NodeId to, PeerNote note) = 0;
  // Returns since when the peer has been connected without interruption. nullopt: it is not connected. From any thread.
  virtual std::optional<MonotonicTime> ConnectedSince(raft::NodeId peer) const = 0;
  // Whether the connection waits for a retransmission. It may then end before it delivers anything more. From any thread.
  virtual bool IsStalled(raft::NodeId) const { return false; }
  // Returns the newest command format that the peer can read, as it announced when it connected (command_format.h).
  // nullopt: it is not connected. From any thread.
  virtual std::optional<uint8_t> CommandFormatOf(raft::NodeId peer) const = 0;
};

class NullTransport final : public Transport {
 public:
  void Send(std::vector<raft::Message>) override {}
  bool Tell(raft::NodeId, PeerNote) override { return false; }
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId) const override { return std::nullopt; }
  std::optional<uint8_t> CommandFormatOf(raft::NodeId) const override { return std::nullopt; }
};

}  // namespace regent::server
