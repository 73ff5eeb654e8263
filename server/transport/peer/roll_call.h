// The *roll call*, with which a machine that starts from a cluster file (server/startup/start/cluster_file.h) asks each
// machine of that file whether it has a cluster. Such machines do not know each other's keys, so an answer proves
// instead that its sender has the same file.
//
//   question  a frame of the kind kRollCall without a payload, as the first frame of a connection with TLS
//   answer    a frame of the same kind: state u8, process varint, first varint, then the proof (32 bytes)
//             A spare has no data with which to prove anything. It sends a referral to a member instead: keyed
//             members (hello.h) with only that member
//   proof     HMAC-SHA256 of the sender's public key and the fields before the proof. The HMAC's key is the *file hash*,
//             the SHA-256 of the file's secret, which the cluster stores
//
// The public key is that of the TLS session, so no other machine can pass an answer on as its own. The question needs no
// proof, because an answer reveals nothing about the secret. Earlier versions close the connection.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/net/tls.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/join_token.h"

namespace regent::server {

struct RollAnswer {
  enum class State : uint8_t {
    kWaiting = 1,  // the sender has no cluster, and is not asking to join one
    kMember = 2,   // its cluster admits the machines that have the file
    kRevoked = 3,  // its cluster no longer does
  };
  State state = State::kWaiting;
  // Only for kWaiting. `process` is a random number other than 0, which stays the same as long as the sender waits.
  // `first` is the `process` that the sender has last heard at the file's first address; 0: none.
  uint64_t process = 0;
  uint64_t first = 0;
  JoinTarget sender;  // its address and key, without a secret; not a part of the frame
};

// Returns a complete frame. `own_key` is the digest of the sender's public key.
std::string EncodeRollAnswer(const RollAnswer& answer, const std::string& own_key, const std::string& file_hash);

// The first frame that a machine has answered with, and the digest of that machine's key.
struct RollReply {
  FrameKind kind = FrameKind::kRollCall;
  std::string payload;
  std::string key;
};

// Sends the question to the target's address, and blocks for at most `timeout`. Errors: Unavailable.
absl::StatusOr<RollReply> ExchangeRollCall(const JoinTarget& target, const TlsOptions& tls,
                                           std::chrono::milliseconds timeout);

// Errors: Unauthenticated, if the reply is not an answer with the right proof.
absl::StatusOr<RollAnswer> ReadRollAnswer(JoinTarget asked, const RollReply& reply, const std::string& file_hash);

}  // namespace regent::server
