// One stream of an HTTP/2 connection: the request received so far and the response still to be sent. Belongs to its
// connection (h2_connection.h) and is accessed only in the worker's turn.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/base/runtime/client_memory.h"
#include "server/transport/grpc/byte_queue.h"
#include "server/transport/grpc/grpc_wire.h"
#include "server/transport/grpc/h2_call.h"
#include "server/transport/grpc/h2_header_rules.h"
#include "server/transport/http/http_channel.h"
#include "server/transport/http/http_message.h"
#include "server/transport/http/stall_watch.h"

namespace regent::server {

struct H2Stream {
  H2Stream(int32_t stream_id, size_t message_bytes_max, RequestMemory& requests, ResponseMemory& budget)
      : id(stream_id), reader(message_bytes_max), claim(requests), memory(budget, 0) {}

  const int32_t id;

  // The request's headers, while they arrive.
  std::string http_method, path, content_type, timeout, encoding;
  H2Call::Headers metadata;
  H2HeaderRules rules;

  // The call, after the headers are complete.
  ClientMemory::Share own_memory;
  api::MonotonicTime started_at;  // for the metrics
  ServedMethod* method = nullptr;
  api::MonotonicTime deadline = api::MonotonicTime::max();
  std::shared_ptr<api::Call> call;         // unary calls: until the request is complete
  std::weak_ptr<api::Call> watched;        // afterwards, if the method watches for cancellation
  std::shared_ptr<OpenStream> open;        // streams only
  std::shared_ptr<StreamBacklog> backlog;  // streams only
  MessageReader reader;
  RequestMemory::Claim claim;        // of the incomplete message or body
  size_t asked_bytes = 0;            // its part of the connection's asked_bytes_
  bool waits_to_decompress = false;  // held_request waits for its admission
  size_t window_bytes = 0;           // received but not yet returned to the client's flow-control window
  bool got_request = false;          // unary calls: the request is complete
  ReceivedMessage held_request;      // unary calls: the request while it waits for the answer budget
  bool remote_closed = false;        // the client will send no more data

  // For requests that are not gRPC calls (h2_http.cc).
  struct Http {
    HttpRequest request;         // until it is complete
    size_t announced_bytes = 0;  // of the body; without a length, the limit
    bool is_head = false;
    OwnedHttpChannel channel;
    bool has_open_body = false;  // the request's body goes to `channel`
    bool is_streamed = false;    // the response's body comes from `channel`
  };
  std::unique_ptr<Http> http;  // null: a gRPC call

  // The response.
  ByteQueue queue;
  ResponseMemory::Share memory;  // of `queue` and `source`
  StallWatch stall;
  std::unique_ptr<api::MessageSource> source;  // provides the data after `queue`; null: none
  size_t source_bytes = 0;                     // bytes left in `source`
  size_t promised_bytes = 0;                   // bytes of `queue` that belong to a frame already begun
  bool responded = false;                      // the response headers are submitted
  bool deferred = false;                       // the session waits until there is more data
  std::optional<absl::Status> finish;
  bool overdue = false;   // the deadline has passed and was handled
  bool sent_end = false;  // the end of the response was sent, so the call's result is `finish`

  void Add(const api::WireMessage& message, size_t size_bytes);
  void ReadFrom(std::unique_ptr<api::MessageSource> from);
  // Reads more from `source` or the HTTP channel if the queue is short.
  void Refill();
  // Updates `memory` after a change of `queue` or `source`.
  void CountMemory();
  // The size of an incomplete message or body.
  size_t partial_bytes() const { return reader.buffered_bytes() + (http == nullptr ? 0 : http->request.body.size()); }
  // The most memory that it will take.
  size_t expected_bytes() const { return http == nullptr ? reader.expected_bytes() : http->announced_bytes; }
  // Allocates for up to so many bytes of it at once. A string that grows by itself takes up to twice its size.
  void Reserve(size_t bytes);
  void DropPartial();
  size_t unsent_answer_bytes() const { return queue.size_bytes() + source_bytes; }
};

}  // namespace regent::server
