// The format of the frames that members exchange over a connection.
//
//   stream    frame*
//   frame     bytes u32, checksum u32, kind u8, payload      numbers are little-endian
//   bytes     size of kind and payload, 1 or more
//   checksum  CRC-32C of bytes, kind and payload, as encoded in the stream
//
// The first frame in each direction is a hello or the answer to one (hello.h). The lane of the connection determines
// which frames may follow.
//
// Example: a refusal (kind 3) with the payload "no":
//   03 00 00 00  8c c7 87 a2  03 6e 6f
//
// A connection with a malformed stream is closed: the peer is not a member, or data was corrupted on the way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

enum class FrameKind : uint8_t {
  kHello = 1,
  kWelcome = 2,
  kRefusal = 3,
  kRaftMessage = 4,      // message_codec.h
  kNote = 5,             // note_codec.h
  kJoin = 7,             // join_requests.h
  kKeyedMembers = 8,     // hello.h
  kRestoredMembers = 9,  // hello.h
  kSpare = 10,           // join_requests.h
  kHistorySummary = 11,  // history_summary.h
  kRollCall = 12,        // roll_call.h
};

inline constexpr size_t kFrameHeaderBytes = 8;

// To build a frame, call BeginFrame, append the payload and call EndFrame.
std::string BeginFrame(FrameKind kind);
void EndFrame(std::string& frame);

struct Frame {
  FrameKind kind;  // any value; the reader checks which kinds its lane allows
  std::string_view payload;
};

// Splits received bytes into frames. Memory use grows with the bytes received, not with the size that a frame header
// announces.
class FrameReader {
 public:
  explicit FrameReader(size_t frame_bytes_max) : frame_bytes_max_(frame_bytes_max) {}

  // The limit is small until the peer's hello has been accepted.
  void SetFrameBytesMax(size_t frame_bytes_max) { frame_bytes_max_ = frame_bytes_max; }

  // The buffer for the next bytes, never empty. Call Filled() with the number of bytes written to it.
  std::span<char> Room();
  void Filled(size_t bytes) { end_ += bytes; }

  // Returns the next frame, which is valid until the next call of Room(), or nullopt if more bytes are needed.
  // DataLoss: the stream is malformed; every further call fails as well.
  absl::StatusOr<std::optional<Frame>> Next();

  std::string_view unread() const { return std::string_view(buffer_).substr(begin_, end_ - begin_); }
  size_t held_bytes() const { return buffer_.capacity(); }

 private:
  std::string buffer_;
  size_t begin_ = 0;  // of the bytes that Next() has not returned yet
  size_t end_ = 0;    // of the bytes received
  size_t frame_bytes_max_;
};

}  // namespace regent::server
