// What a newcomer sends to a member in order to join its cluster, and the answer. The network between members
// (server/transport/peer) carries both; server/healing/controller/joining.h decides.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"

namespace regent::server {

struct JoinRequest {
  std::string secret;  // 16 bytes, from its token; never logged, never stored
  std::string key;     // SHA-256 of the public key of its TLS session (32 bytes)
  std::string name;
  std::string zone;  // empty: unknown
  std::vector<std::string> peer_urls;
  std::string problem;      // why a member asks for a new ID
  uint64_t free_bytes = 0;  // on the disk of its data directory; 0: unknown
};

struct JoinAnswer {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;            // of the newcomer
  std::vector<api::Member> members;  // all members with their keys, the newcomer included unless it is a spare
  uint64_t origin = 0;               // storage::NodeFacts::origin; the network adds it
  bool is_spare = false;
};

// Whether `member` is the same machine as `former`, after a repair (server/core/membership/join_rules.h).
inline bool Succeeds(const api::Member& member, const api::Member& former) {
  return member.replaces == former.id && !member.key.empty() && member.key == former.key;
}

// For a node with a token and the key of another one. It then generates a new key.
inline absl::Status KeyInUseError() {
  return absl::AlreadyExistsError("a member of the cluster already has the key of this machine");
}

using JoinDone = absl::AnyInvocable<void(absl::StatusOr<JoinAnswer>)>;

}  // namespace regent::server
