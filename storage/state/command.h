// The payload of a normal log entry: which proposal it is, and the change to apply. The proposer puts everything random
// or time-dependent into the command, so that every member computes the same result.
//
// Each command has the lowest format that contains its kind and fields. The log contains only commands that every member
// can read: server/core/replica/command_format.h says how a cluster moves to a newer format.
//
// The encoding is documented at the top of command.cc. Decoding allocates at most a small multiple of the input's size;
// a fuzzer tests it with arbitrary bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"

namespace regent::storage {

// Identifies a proposal across the cluster: the member that received it from a client, and a number that this member
// uses only once while its process lives. {0, 0}: no caller waits for the answer.
struct RequestId {
  uint64_t node = 0;
  uint64_t sequence = 0;
  auto operator<=>(const RequestId&) const = default;
};

struct Command {
  RequestId request;
  // The only term in which the command may take effect: an entry of another term is refused with ErrLeaderChanged. It
  // binds a leader's decision to its leadership, and lets a member send a client's write again. 0: any term.
  uint64_t leader_term = 0;
  api::WriteRequest body;
  api::Identity caller{};  // of a client's request while authentication is enabled
};

std::string EncodeCommand(const Command& command);
// What counts against the limit for requests, of an encoded command with these fields. The limit must not depend on the node that is
// called, so they count with a fixed size.
size_t BytesForLimit(size_t command_bytes, const RequestId& request, uint64_t leader_term, const api::WriteName& name);
absl::StatusOr<Command> DecodeCommand(std::string_view bytes);
// The leases that a command revokes if it succeeds; nullopt: it may concern any lease. Decodes no keys or values.
std::optional<std::vector<api::LeaseId>> LeasesRevokedBy(std::string_view command);
// The same command with another sequence and term. REQUIRES: it can be decoded.
std::string Restamp(std::string_view command, uint64_t sequence, uint64_t leader_term);

// The format of an encoded command. Also works for commands of later versions.
inline uint8_t FormatOf(std::string_view command) { return command.empty() ? 0 : static_cast<uint8_t>(command[0]); }

}  // namespace regent::storage
