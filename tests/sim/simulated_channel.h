// A forwarding node's connection to a member, over the wires, in place of server/transport/forward/grpc_client.h. As with TCP, what a cut link
// holds back arrives when it heals, so a write may come long after its sender has given up.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/transport/forward/channel.h"
#include "tests/sim/wires.h"

namespace regent::sim {

// What a member offers on its peer port.
class CalledMember {
 public:
  virtual ~CalledMember() = default;
  virtual const api::Method* FindForNode(std::string_view key, std::string_view path) = 0;  // null: it refuses the key
  virtual void BeforeEnd(std::function<void()> close) = 0;  // runs before its methods become invalid
};

struct ChannelEnds {
  Wires& wires;
  Plug& plug;
  std::weak_ptr<void> running;  // the calling process
  std::string own_key;
  std::function<CalledMember*(const Plug&)> member_at;  // null result: none runs
};

server::OpenMemberChannel SimulatedChannels(ChannelEnds ends);
// Of the process to which such a channel is connected; null: there is none, or no channel.
const Plug* PlugOf(const server::Channel* channel);

}  // namespace regent::sim
