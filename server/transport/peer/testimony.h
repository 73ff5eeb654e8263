// A question about the history of the cluster, on the peer port of a member or a spare. The question and the answer are one
// frame each, without a hello, and the connection closes afterwards. Earlier versions close it at once.
//
//   testimony := cluster:v origin:v node:v name:t flags:v mark (term:v index:v)? count:v member* (term:v first:v last:v)?
//   flags     1 spare, 2 has a leader, 4 has stopped, 8 the entry of `continued_without` follows the mark, 16 `log_end` follows
//             the members
//   member    := id:v key:t count:v url:t*
//
// server/transport/messages/known_history.h defines the rest. Later versions may append fields, which earlier versions skip.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "api/contract/requests.h"
#include "server/base/net/tls.h"
#include "server/transport/messages/known_history.h"

namespace regent::server {

std::string EncodeTestimony(const Testimony& testimony);             // a complete frame
std::optional<Testimony> DecodeTestimony(std::string_view payload);  // nullopt: malformed

struct HeardTestimony {
  Testimony testimony;
  bool has_known_key = false;  // otherwise anybody may have said it, for example a restored node at the same address
};

// Tries the peer URLs of `node` in order, each for at most `timeout_each`, and blocks meanwhile. nullopt: no answer.
std::optional<HeardTestimony> AskForTestimony(const api::Member& node, const Testimony& question, const TlsOptions& tls,
                                              std::chrono::milliseconds timeout_each);

}  // namespace regent::server
