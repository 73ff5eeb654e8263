// The parts of the gRPC protocol that lie above HTTP/2: length-prefixed messages, timeouts and percent-encoded texts
// (see gRPC's document PROTOCOL-HTTP2).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/service/call.h"

namespace regent::server {

inline constexpr size_t kMessagePrefixBytes = 5;  // one byte for "compressed", four for the length (big endian)

// The maximum size of a message to a client. etcd and Go's clients have the same limit. The prefix would allow 4 GiB.
inline constexpr uint64_t kSentMessageBytesMax = INT32_MAX;

// Returns ResourceExhausted if a message is too large to be sent, with grpc-go's text, which differs between unary
// calls and streams.
absl::Status CheckSentMessage(uint64_t size_bytes, api::Method::Kind kind);

// Returns ResourceExhausted, with grpc-go's text, if a client's message is too large.
absl::Status CheckReceivedMessage(size_t size_bytes, size_t bytes_max);

// The prefix of an uncompressed message.
// REQUIRES: CheckSentMessage is OK.
std::string MessagePrefix(size_t size_bytes);

// A message as received.
struct ReceivedMessage {
  std::string bytes;
  bool is_compressed = false;  // with gzip, the only compression supported
};

// Splits the bytes of a request stream into messages. Buffers at most one incomplete message, up to the size limit.
class MessageReader {
 public:
  explicit MessageReader(size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  // Adds received bytes and passes complete messages to `on_message`. An error is the final status of the stream.
  absl::Status Feed(std::string_view bytes, const std::function<void(ReceivedMessage)>& on_message);

  // Called at the end of the stream. Returns an error if it ends inside a message.
  absl::Status End() const;

  size_t buffered_bytes() const { return prefix_.size() + message_.size(); }
  // The size of the incomplete message. If a large one is compressed, the limit for its size after decompression.
  size_t expected_bytes() const;
  // Allocates for up to so many bytes of the incomplete message.
  void Reserve(size_t bytes);
  // Forgets the incomplete message. Further input is meaningless.
  void Drop();

  // The value of grpc-encoding. Only "identity" and "gzip" are accepted.
  void set_encoding(std::string_view encoding) { encoding_ = encoding; }

 private:
  absl::Status CheckPrefix() const;

  const size_t message_bytes_max_;
  std::string encoding_;
  std::string prefix_;   // of the current message
  std::string message_;  // the part of it received so far
  size_t size_bytes_ = 0;
};

// Parses a grpc-timeout such as "10S" or "250m": at most eight digits and a unit. nullopt: malformed.
std::optional<std::chrono::nanoseconds> ParseGrpcTimeout(std::string_view text);

// Decompresses a message of at most `size_max` bytes. An error is the status for the client.
absl::StatusOr<std::string> DecompressMessage(std::string_view bytes, size_t size_max);

// The size of a message, or of its content if it is compressed and that is larger. gzip states it at the end.
size_t DecompressedBytes(const ReceivedMessage& message, size_t size_max);

}  // namespace regent::server
