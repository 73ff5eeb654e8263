// The configuration of the transport between members: identity, addresses, limits and callbacks.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/limits.h"
#include "raft/message.h"
#include "server/base/net/tls.h"
#include "server/base/runtime/loop.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/messages/peer_note.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/member_keys.h"
#include "server/transport/peer/mutants.h"
#include "server/transport/peer/peer_pages.h"
#include "server/transport/peer/peer_url.h"
#include "storage/disk/newest_format.h"

namespace regent::server {

inline constexpr int kHandshakeGrowthMax = 5;

struct TransportOptions {
  uint64_t cluster_id = 0;
  uint64_t origin = 0;  // storage::NodeFacts::origin
  raft::NodeId self;
  uint64_t incarnation = 0;  // of the data directory; sent to the others (incarnations.h)
  std::vector<PeerUrl> listen;
  // Returns the URLs for the next hello, so that members that do not know this one, or know it at an old address, can
  // connect back. Called on the transport's thread. If null, the hello contains none. `local_host`: of the connection.
  std::function<std::vector<PeerUrl>(const std::string& local_host)> advertise;
  std::optional<TlsOptions> tls;  // required if a URL is secure
  // Recognises members on connections with TLS (TlsOptions has PinnedKeys). Must outlive the transport. Null: the
  // cluster is not keyed.
  const MemberKeys* keys = nullptr;
  // Sent to the others, who recognise a copy by them (copies.h).
  raft::Index last_index;  // of the log at the start of the process
  uint64_t process = 0;    // random
  uint8_t command_format =
      storage::NewestCommandFormat();  // that this member can read (server/core/replica/command_format.h)
  uint64_t seed = 0;                   // for the random delays between attempts to connect

  // Maximum size of a frame: the largest possible entry, and smaller ones in the same message. It does not depend on
  // --max-request-bytes, because a member does not know the settings of the others.
  size_t frame_bytes_max = api::kMaxRequestBytesMax + (4 << 20);
  size_t queue_bytes_max = 2 * frame_bytes_max;  // queued for one peer; further messages are dropped
  size_t incoming_max = 1024;  // incoming connections; one more closes the oldest that is not a member's
  size_t silent_max = 128;     // of these, without an accepted hello (silent_connections.h)
  // Peers of this cluster that are not in this member's list yet. The transport connects back to the URLs in their
  // hello, if these contain IP addresses.
  size_t strangers_max = 16;

  // For connecting, and again for the TLS handshake and the answer to the hello. The second limit grows after
  // timeouts, up to kHandshakeGrowthMax times this.
  Duration connect_timeout = std::chrono::seconds(1);
  Duration hello_timeout = std::chrono::seconds(5);    // for an incoming connection to send its hello
  Duration join_timeout = std::chrono::seconds(15);    // for the cluster to answer a request to join
  Duration retry_min = std::chrono::milliseconds(50);  // delay before the next attempt; doubles with every failure
  Duration retry_max = std::chrono::milliseconds(500);
  // Closes a connection whose sent bytes stay unacknowledged for this long (TCP_USER_TIMEOUT). After a network
  // partition, a new connection works sooner than TCP's next retransmission on the old one.
  std::chrono::milliseconds unconfirmed_max{2000};

  PeerMutants mutants;
};

// Called on the transport's thread without any lock held. They must not block.
struct TransportEvents {
  std::function<void(raft::Message)> on_message;
  std::function<void(raft::NodeId from, PeerNote)> on_note;
  // The peer closed its last connection to this member, probably because its process ended.
  std::function<void(raft::NodeId)> on_peer_gone;
  // A peer refused this member's hello. If null, the refusal is only logged.
  std::function<void(raft::NodeId peer, const Refusal&)> on_refused;
  // Decides on a hello (gatekeeper.h): returns a refusal, or nullopt to accept it. Called again after SetPeers.
  std::function<std::optional<Refusal>(const Hello&, KeyMatch)> judge;
  // Whether this member may exchange messages with a peer that reads command formats up to `readable`. Called for
  // outgoing connections, and again after SetPeers. If null, it may.
  std::function<absl::Status(raft::NodeId peer, uint8_t readable)> check_format;
  // The member list, for processes that may ask for it (member_keys.h). If null, such requests get no answer.
  std::function<std::vector<api::Member>()> members;
  // For the pages of peer_pages.h. If null, there are none.
  std::function<PeerPageFacts()> page_facts;
  // A node wants to join with a token. `done` may run on any thread. If null, such requests are refused.
  std::function<void(JoinRequest, JoinDone done)> on_join;
  // A process has completed a TLS handshake for HTTP/2, as spares do (server/transport/forward/entrance.h). `key`: its own. If null, such
  // connections are closed.
  std::function<void(ByteStream stream, const std::string& key)> on_http2;
  // Returns the answer to a question about the history (history_summary.h); empty: none. `key`: of the node that asks. May be null.
  std::function<std::string(std::string_view payload, const std::string& key)> on_history_summary;
  // Returns the answer to a roll call (roll_call.h); empty: none. May be null.
  std::function<std::string()> on_roll_call;
  // A process with an unknown ID tried to connect as a member of this cluster, and was refused (introductions.h). May be
  // null.
  std::function<void()> on_unknown_peer;
  // A member on another machine has connected to this address, and has proved its key. May be null.
  std::function<void(raft::NodeId peer, const std::string& local_host)> on_reached;
};

}  // namespace regent::server
