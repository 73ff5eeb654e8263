// All connections that others have opened to this member. Limits their number, keeps the newest one of each member and
// lane, and collects the addresses at which their senders can be reached.
//
// Owner: the transport's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/transport/peer/callers.h"
#include "server/transport/peer/incoming.h"
#include "server/transport/peer/options.h"
#include "server/transport/peer/peer_metrics.h"
#include "server/transport/peer/peer_url.h"
#include "server/transport/peer/silent_connections.h"

namespace regent::server {

class IncomingConnections {
 public:
  struct Environment {
    const TransportOptions& options;
    const TransportEvents& events;
    std::function<uint64_t()> next_id;               // greater than all earlier ones
    std::function<void(int fd, uint64_t id)> watch;  // registers the socket with epoll
    std::function<void(int fd)> unwatch;
    std::function<PeerMetrics(raft::NodeId)> metrics_of;
    std::function<void(uint64_t id, std::string frame)> answer_later;  // requests a call of Answer; from any thread
    std::function<void()> on_callers;                                  // callers() has changed
  };

  explicit IncomingConnections(Environment environment)
      : environment_(std::move(environment)), silent_(environment_.options.silent_max) {}

  void Add(OwnedFd fd, bool secure, MonotonicTime now);
  void Read(uint64_t id, bool hung_up = false);  // as Incoming::OnHangUp
  void ReadRest();                               // continues with connections that had more data than one turn reads
  void Answer(uint64_t id, const std::string& frame);
  void Tick(MonotonicTime now);

  // Sets the other members. Closes connections whose hello would now be refused; their senders learn the reason when they
  // connect again.
  void SetMembers(const PeerUrls& members);
  void OnAddresses(const std::string& host, const std::vector<std::string>& addresses) {
    silent_.OnAddresses(host, addresses);
  }

  const Callers& callers() const { return callers_; }
  bool has_rest() const { return !unread_.empty(); }
  bool needs_tick() const { return !silent_.empty(); }
  void Clear() { connections_.clear(); }

 private:
  // A connection's peer and lane.
  using Place = std::pair<raft::NodeId, Lane>;

  void MakeRoomFor(uint64_t id);
  void CloseForRoom(uint64_t id);
  bool Forget(uint64_t id);
  void OnOpened(uint64_t id, Place from);
  void OnClosed(raft::NodeId from);

  const Environment environment_;
  Callers callers_{environment_.options};
  std::map<uint64_t, std::unique_ptr<Incoming>> connections_;  // by ID: oldest first
  std::map<Place, uint64_t> opened_;                           // the newest open connection of each peer and lane
  std::set<uint64_t> unread_;                                  // connections with more data than one turn reads
  SilentConnections silent_;
};

}  // namespace regent::server
