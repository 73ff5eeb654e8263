// Hides the resets of streams that a client has never opened from libnghttp2.
//
// gRPC's C core, on which its libraries for C++, Python and Ruby are built, sends such a RST_STREAM if a call ends
// before its headers are written. Regent's own forwarding uses that library, too. HTTP/2 forbids the frame, so
// libnghttp2 would close the connection and thus fail all other calls on it. etcd ignores the frame.
//
// Owned by the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "server/base/net/byte_stream.h"

namespace regent::server {

// The length has three bytes, the type and the flags have one each, and the stream's ID has four.
inline constexpr size_t kFrameHeaderBytes = 9;

class IdleResetFilter {
 public:
  // Reads like ByteStream::Read, but gives each such frame a type that HTTP/2 ignores. An incomplete frame header is
  // kept for the next call, so kDone may come with no bytes. REQUIRES: `into` is larger than a frame header.
  ByteStream::Moved Read(ByteStream& stream, std::span<char> into);

 private:
  // `header` is a whole frame header.
  void OnHeader(std::span<char> header);

  size_t skipped_bytes_ = 24;  // until the next frame header; at first, those of the client's preface
  uint32_t last_opened_ = 0;   // the highest ID of a stream that has had headers
  std::string kept_;           // the incomplete frame header
};

}  // namespace regent::server
