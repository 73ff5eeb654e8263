#include "server/transport/grpc/grpc_wire.h"

#include <algorithm>
#include <utility>

#include "api/contract/free_memory.h"
#include "server/base/runtime/gzip.h"
#include "server/base/runtime/request_memory.h"

namespace regent::server {
namespace {

uint32_t SizeOf(std::string_view prefix) {
  uint32_t size = 0;
  for (size_t i = 1; i < kMessagePrefixBytes; ++i) size = size << 8 | static_cast<unsigned char>(prefix[i]);
  return size;
}

}  // namespace

absl::Status CheckReceivedMessage(size_t size_bytes, size_t bytes_max) {
  if (size_bytes <= bytes_max) return absl::OkStatus();
  return absl::ResourceExhaustedError("grpc: received message larger than max (" + std::to_string(size_bytes) +
                                      " vs. " + std::to_string(bytes_max) + ")");
}

absl::Status CheckSentMessage(uint64_t size_bytes, api::Method::Kind kind) {
  if (size_bytes <= kSentMessageBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      (kind == api::Method::Kind::kUnary ? "grpc: " : "") + std::string("trying to send message larger than max (") +
      std::to_string(size_bytes) + " vs. " + std::to_string(kSentMessageBytesMax) + ")");
}

std::string MessagePrefix(size_t size_bytes) {
  std::string prefix(kMessagePrefixBytes, '\0');
  for (size_t i = 0; i < 4; ++i) prefix[1 + i] = static_cast<char>(size_bytes >> (24 - 8 * i) & 0xff);
  return prefix;
}

absl::Status MessageReader::Feed(std::string_view bytes, const std::function<void(ReceivedMessage)>& on_message) {
  while (!bytes.empty()) {
    if (prefix_.size() < kMessagePrefixBytes) {
      const size_t size = std::min(kMessagePrefixBytes - prefix_.size(), bytes.size());
      prefix_.append(bytes.substr(0, size));
      bytes.remove_prefix(size);
      if (prefix_.size() < kMessagePrefixBytes) break;
      if (absl::Status status = CheckPrefix(); !status.ok()) return status;
      size_bytes_ = SizeOf(prefix_);
    }
    const size_t size = std::min(size_bytes_ - message_.size(), bytes.size());
    message_.append(bytes.substr(0, size));
    bytes.remove_prefix(size);
    if (message_.size() < size_bytes_) break;
    const bool is_compressed = prefix_[0] == 1;
    prefix_.clear();
    on_message({.bytes = std::exchange(message_, {}), .is_compressed = is_compressed});
  }
  return absl::OkStatus();
}

size_t MessageReader::expected_bytes() const {
  if (prefix_.size() < kMessagePrefixBytes) return 0;
  return prefix_[0] == 1 && size_bytes_ > RequestMemory::kSmallBytes ? message_bytes_max_ : size_bytes_;
}

void MessageReader::Reserve(size_t bytes) { message_.reserve(std::min(bytes, size_bytes_)); }

void MessageReader::Drop() {
  prefix_.clear();
  FreeMemory(message_);
}

// The error texts are grpc-go's.
absl::Status MessageReader::CheckPrefix() const {
  if (absl::Status fits = CheckReceivedMessage(SizeOf(prefix_), message_bytes_max_); !fits.ok()) return fits;
  if (prefix_[0] == 0) return absl::OkStatus();
  if (prefix_[0] != 1) {
    return absl::InternalError("grpc: received unexpected payload format " +
                               std::to_string(static_cast<unsigned char>(prefix_[0])));
  }
  if (encoding_.empty() || encoding_ == "identity") {
    return absl::InternalError("grpc: compressed flag set with identity or empty encoding");
  }
  if (encoding_ == "gzip") return absl::OkStatus();
  return absl::UnimplementedError("grpc: Decompressor is not installed for grpc-encoding \"" + encoding_ + "\"");
}

absl::Status MessageReader::End() const {
  if (prefix_.empty()) return absl::OkStatus();
  return absl::InternalError("unexpected EOF");
}

// The error texts are grpc-go's.
absl::StatusOr<std::string> DecompressMessage(std::string_view bytes, size_t size_max) {
  absl::StatusOr<std::string> message = GzipDecompress(bytes, size_max);
  if (message.ok()) return message;
  if (absl::IsOutOfRange(message.status())) {
    return absl::ResourceExhaustedError("grpc: received message after decompression larger than max " +
                                        std::to_string(size_max));
  }
  return absl::InternalError("grpc: failed to decompress the message: " + std::string(message.status().message()));
}

size_t DecompressedBytes(const ReceivedMessage& message, size_t size_max) {
  const std::string& bytes = message.bytes;
  if (!message.is_compressed || bytes.size() < 4) return bytes.size();
  size_t stated = 0;
  for (size_t i = 1; i <= 4; ++i) stated = stated << 8 | static_cast<unsigned char>(bytes[bytes.size() - i]);
  return std::max(bytes.size(), std::min(stated, size_max));
}

std::optional<std::chrono::nanoseconds> ParseGrpcTimeout(std::string_view text) {
  using std::chrono::nanoseconds;
  if (text.size() < 2 || text.size() > 9) return std::nullopt;
  int64_t count = 0;
  for (const char digit : text.substr(0, text.size() - 1)) {
    if (digit < '0' || digit > '9') return std::nullopt;
    count = 10 * count + (digit - '0');
  }
  switch (text.back()) {
    case 'H':  // eight digits of hours would overflow nanoseconds
      return std::chrono::hours(std::min<int64_t>(count, 24 * 365 * 100));
    case 'M':
      return std::chrono::minutes(count);
    case 'S':
      return std::chrono::seconds(count);
    case 'm':
      return std::chrono::milliseconds(count);
    case 'u':
      return std::chrono::microseconds(count);
    case 'n':
      return nanoseconds(count);
    default:
      return std::nullopt;
  }
}

}  // namespace regent::server
