#include "server/transport/peer/incoming_connections.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <optional>

#include "server/base/runtime/json_log.h"

namespace regent::server {

void IncomingConnections::Add(OwnedFd fd, bool secure, MonotonicTime now) {
  const TransportOptions& options = environment_.options;
  SslHandle ssl;
  if (secure) {
    absl::StatusOr<SslHandle> made = NewServerTls(*options.tls);
    if (!made.ok()) {
      LOG_EVERY_N(ERROR, 100) << "cannot accept a connection from a peer"
                              << Field("error", std::string(made.status().message()));
      return;
    }
    ssl = *std::move(made);
  }
  // Keep-alive probes distinguish an idle peer from a dead one.
  const int on = 1;
  setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  KeepAlive(fd.get());
  const uint64_t id = environment_.next_id();
  const int number = fd.get();
  Incoming::Environment environment{
      .options = options,
      .events = environment_.events,
      .metrics_of = environment_.metrics_of,
      .answer_later = [later = environment_.answer_later, id](std::string frame) { later(id, std::move(frame)); }};
  connections_.emplace(id, std::make_unique<Incoming>(std::move(fd), std::move(ssl), std::move(environment),
                                                      now + options.hello_timeout));
  environment_.watch(number, id);
  MakeRoomFor(id);
}

// Members have one connection for each lane, so excess connections always belong to other peers.
void IncomingConnections::MakeRoomFor(uint64_t id) {
  if (const std::optional<uint64_t> oldest = silent_.Add(id, connections_.at(id)->address())) CloseForRoom(*oldest);
  if (connections_.size() <= environment_.options.incoming_max) return;
  const auto oldest = std::find_if(connections_.begin(), connections_.end(),
                                   [&](const auto& entry) { return !callers_.IsMember(entry.second->from()); });
  CloseForRoom(oldest->first);
}

void IncomingConnections::CloseForRoom(uint64_t id) {
  const Incoming& incoming = *connections_.at(id);
  LOG_EVERY_N(WARNING, 100) << "too many connections to the peer port: closed the oldest one that is not a member's"
                            << Field("remote-addr", incoming.address());
  environment_.metrics_of(raft::kNobody).received_failures.Increment();
  silent_.Remove(id);
  Forget(id);
}

void IncomingConnections::Tick(MonotonicTime now) {
  for (auto connection = connections_.begin(); !silent_.empty() && connection != connections_.end();) {
    const Incoming& incoming = *connection->second;
    const bool late = incoming.state() == Incoming::State::kUndecided && incoming.deadline() <= now;
    if (late) silent_.Remove(connection->first);
    connection = late ? connections_.erase(connection) : std::next(connection);
  }
}

void IncomingConnections::SetMembers(const PeerUrls& members) {
  callers_.SetMembers(members);
  silent_.SetMembers(members);
  std::erase_if(connections_, [&](const auto& entry) {
    const auto& [id, incoming] = entry;
    if (incoming->state() != Incoming::State::kOpen || incoming->StillWelcome()) return false;
    const auto opened = opened_.find({incoming->from(), incoming->lane()});
    if (opened != opened_.end() && opened->second == id) opened_.erase(opened);
    callers_.Remove(incoming->from());
    return true;
  });
}

void IncomingConnections::ReadRest() {
  for (const uint64_t id : std::exchange(unread_, {})) Read(id);
}

void IncomingConnections::Read(uint64_t id, bool hung_up) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  Incoming& incoming = *found->second;
  const Incoming::State before = incoming.state();
  if (hung_up) incoming.OnHangUp();
  if (incoming.OnReadable()) unread_.insert(id);
  const Incoming::State after = incoming.state();
  const Place from{incoming.from(), incoming.lane()};
  if (before == Incoming::State::kUndecided && after != before) silent_.Remove(id);
  if (before == Incoming::State::kUndecided && from.first != raft::kNobody) OnOpened(id, from);
  if (after == Incoming::State::kUndecided || after == Incoming::State::kOpen) return;
  if (after == Incoming::State::kHttp2) {
    environment_.unwatch(incoming.fd());
    incoming.HandOver();
  }
  const bool was_newest = Forget(id);
  if (was_newest && after == Incoming::State::kGone && from.second == Lane::kRaft) OnClosed(from.first);
}

// The newcomer may have gone meanwhile.
void IncomingConnections::Answer(uint64_t id, const std::string& frame) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  found->second->Answer(frame);
  silent_.Remove(id);
  Forget(id);
}

// Closes a connection. Returns true if it was the newest open one of its peer and lane.
bool IncomingConnections::Forget(uint64_t id) {
  const auto found = connections_.find(id);
  const Place from{found->second->from(), found->second->lane()};
  connections_.erase(found);
  const auto opened = opened_.find(from);
  if (opened == opened_.end() || opened->second != id) return false;
  opened_.erase(opened);
  if (from.second == Lane::kRaft && callers_.Remove(from.first)) environment_.on_callers();
  return true;
}

// Registers an accepted hello. The newest connection of a peer and lane replaces an older one, which must be dead.
void IncomingConnections::OnOpened(uint64_t id, Place from) {
  const Incoming& incoming = *connections_.at(id);
  if (from.second == Lane::kRaft && callers_.Add(from.first, incoming.urls(), incoming.HasListedKey()))
    environment_.on_callers();
  const auto [opened, is_first] = opened_.emplace(from, id);
  if (is_first) return;
  connections_.erase(opened->second);
  opened->second = id;
}

void IncomingConnections::OnClosed(raft::NodeId from) {
  LOG(WARNING) << "a peer closed its connection" << Field("remote-peer-id", Hexadecimal(from.value));
  environment_.events.on_peer_gone(from);
}

}  // namespace regent::server
