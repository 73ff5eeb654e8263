// Decodes a chunked HTTP/1.1 body (RFC 9112, section 7.1) incrementally. Like Go's server, it requires CRLF at the end
// of each line and ignores extensions and trailers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace regent::server {

class HttpChunks {
 public:
  enum class State : uint8_t { kIncomplete, kComplete, kMalformed, kTooLarge };

  // Decodes `bytes` and appends the data to `body`. Sets `used` to the number of bytes decoded; the caller must pass
  // the others again, together with the bytes that follow them. `body_bytes_max` limits the body.
  State Decode(std::string_view bytes, size_t body_bytes_max, std::string& body, size_t& used);

 private:
  enum class Part : uint8_t { kSize, kData, kDataEnd, kTrailers };

  bool BeginChunk(std::string_view line);

  Part part_ = Part::kSize;
  uint64_t chunk_bytes_left_ = 0;
  // Overhead beyond what chunks of reasonable size need. Limited, so that long extensions cannot keep the server busy.
  int64_t excess_bytes_ = 0;
  size_t trailer_bytes_ = 0;
};

}  // namespace regent::server
