// The handshake at the start of a connection between members: it identifies both sides, the purpose of the connection
// and the protocol version.
//
// The dialling side sends a hello. The other side answers with a welcome, which names the version that both will use,
// or with a refusal, and then closes the connection. Until its hello is accepted, an unknown peer can use only a few
// kilobytes of memory for a few seconds.
//
//   hello     "REGENT PEER\n", version_min u16, version_max u16, lane u8, cluster u64, from u64, to u64, urls,
//             incarnation u64 of the sender, command_format u8, last_index u64, process u64, origin u64; all numbers
//             little-endian
//   urls      count u8, then per URL: flags u8 (1 TLS, 2 unix socket), port u16, length u16, host or path
//   welcome   version u16, command_format u8
//   refusal   reason u8, then for reason 6: term u64, index u64; text
//   keyed     cluster ID as a varint, number of members as a varint, the key of each (its length as a varint, then its
//             bytes), then the encoded MemberBootstrapRequest command (storage/state/command.h)
//   restored  origin u64, then as `keyed`. Sent instead if the origin is not 0
//
// The hello's field `cluster` is the cluster ID xor the origin.
//
// Later versions may append fields, which earlier versions skip. The fields above never change. Each side sends the
// range of versions that it supports, so members of adjacent versions find a common one.
//
// command_format is the newest format of the log's commands that the sender can read (server/core/replica/command_format.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "raft/types.h"
#include "server/transport/peer/peer_url.h"
#include "storage/disk/formats.h"
#include "storage/disk/newest_format.h"
#include "storage/state/command.h"

namespace regent::server {

using storage::kPeerVersionMax;
using storage::kPeerVersionMin;
inline constexpr size_t kHelloBytesMax = 4096;  // of a hello frame and of the answer to it
inline constexpr size_t kHelloUrlsMax = 8;
inline constexpr size_t kHelloHostBytesMax = 255;

// The purpose of a connection. Each lane has its own queue, so that a heartbeat never waits behind a snapshot.
enum class Lane : uint8_t {
  kRaft = 1,  // Raft messages and notes, from the dialling side to the other
  kBulk = 2,  // notes with pieces of snapshots
  kMembers =
      3,      // a request for the member list; the connection closes after the answer. member_keys.h says who may ask
  kJoin = 4,  // a request to join, from a non-member (join_requests.h)
};

struct Hello {
  uint16_t version_min = kPeerVersionMin;
  uint16_t version_max = kPeerVersionMax;
  Lane lane = Lane::kRaft;
  uint64_t cluster_id = 0;
  raft::NodeId from;
  raft::NodeId to;
  // The peer URLs of `from`. A member that was offline while all others were replaced needs them to answer. EncodeHello
  // omits URLs that exceed the limits above.
  std::vector<PeerUrl> urls;
  // The incarnation of the sender's data directory (incarnations.h); 0 if unknown.
  uint64_t incarnation = 0;
  uint8_t command_format = storage::NewestCommandFormat();
  // Both reveal a copied data directory (copies.h).
  raft::Index last_index;  // of the sender's log when its process started
  uint64_t process = 0;    // random number of the sender's process
  uint64_t origin = 0;     // storage::NodeFacts::origin
  bool operator==(const Hello&) const = default;
};

struct Welcome {
  uint16_t version = kPeerVersionMax;
  uint8_t command_format = storage::NewestCommandFormat();
};

// The cluster as one of its members knows it.
struct ClusterMembers {
  uint64_t cluster_id = 0;
  std::vector<api::Member> members;
  uint64_t origin = 0;
};

enum class RefusalReason : uint8_t {
  kOther = 0,
  kVersion = 1,         // no common version, or the sender cannot read the cluster's command format
  kCluster = 2,         // another cluster
  kNotMe = 3,           // the address now belongs to another member
  kRemoved = 4,         // the sender was removed from the cluster; to a newcomer: its key is not admitted
  kForgot = 5,          // the sender has a member's ID, but another data directory or another key
  kRecovered = 6,       // the cluster continued without the sender (server/healing/history/left_behind.h)
  kCopy = 7,            // another process of the sender's member runs (copies.h), or has a newcomer's name or URL
  kKeyInUse = 8,        // to a newcomer: a member has the same key, so the machine is a copy
  kTryAgain = 9,        // to a newcomer: the request failed for a reason that will pass
  kUnknownMember = 10,  // the receiver does not know the sender yet, and asks other members (introductions.h)
  kOlderCopy = 11,      // the sender has an older copy of its member's data directory (copies.h)
  kOrigin = 12,         // the same cluster ID, but not the same restore
  kReplaced = 13,       // the sender has a successor (server/core/membership/join_rules.h)
  kRetired = 14,        // the sender was removed, and may join again with its key
  kSpare = 15,          // the sender was a standby, and goes on without data
};

struct Refusal {
  RefusalReason reason = RefusalReason::kOther;
  std::string text;
  raft::LogEnd continued_from{};  // only for kRecovered: the last entry of the member that continued the cluster
};

// Each returns a complete frame.
std::string EncodeHello(const Hello& hello);
std::string EncodeWelcome(const Welcome& welcome);
std::string EncodeRefusal(const Refusal& refusal);
std::string EncodeKeyedMembers(const ClusterMembers& all);  // `keyed` or `restored`

// Each decodes the payload of a frame. Errors: InvalidArgument.
absl::StatusOr<ClusterMembers> DecodeKeyedMembers(std::string_view payload);
absl::StatusOr<ClusterMembers> DecodeRestoredMembers(std::string_view payload);
absl::StatusOr<Hello> DecodeHello(std::string_view payload);
absl::StatusOr<Welcome> DecodeWelcome(std::string_view payload);
Refusal DecodeRefusal(std::string_view payload);

// The latest version that both sides support; nullopt if there is none.
std::optional<uint16_t> CommonVersion(const Hello& hello);

}  // namespace regent::server
