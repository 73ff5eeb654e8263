// The wire format and the client for the exchange by which nodes detect a split brain. A node asks another node, on its
// peer port, whether the cluster has gone on without the asker. The question and the answer are each a *history summary*: a
// statement of the cluster's history as the sender knows it. Both members and spares (nodes without data) answer.
//
// The question and the answer are one frame each, without the usual handshake (hello.h), and the connection closes
// afterwards. A version of Regent that does not know this exchange closes the connection without an answer.
//
//   history_summary := cluster:v origin:v node:v name:t flags:v epoch (term:v index:v)? count:v member*
//                (term:v first:v last:v)?
//   flags     1 is a spare, 2 has a leader, 4 has stopped, 8 `continued_without` follows the epoch,
//             16 `log_end` follows the members
//   member    := id:v key:t count:v url:t*
//
// v is a varint, and t is a length as a varint, followed by that many bytes. server/transport/messages/known_history.h
// explains the fields of HistorySummary, and defines the encoding of `epoch`, a ConfigurationEpoch. Later versions may
// append fields, which earlier versions skip.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "api/contract/requests.h"
#include "server/base/net/tls.h"
#include "server/transport/messages/known_history.h"

namespace regent::server {

std::string EncodeHistorySummary(const HistorySummary& summary);               // returns a complete frame
std::optional<HistorySummary> DecodeHistorySummary(std::string_view payload);  // nullopt: malformed

// An answer, and whether it is authentic.
struct HeardHistorySummary {
  HistorySummary summary;
  // The answering node has proved the expected public key. Otherwise, the answer may come from any node, for example a
  // restored node at the same address.
  bool has_known_key = false;
};

// Sends `question` to `node`, and blocks until the answer. Tries the node's TLS peer URLs in order, each for at most
// `timeout_each`. nullopt: no answer.
std::optional<HeardHistorySummary> AskForHistorySummary(const api::Member& node, const HistorySummary& question,
                                                        const TlsOptions& tls, std::chrono::milliseconds timeout_each);

}  // namespace regent::server
