// Parses one HTTP/1 response with Boost.Beast, within limits. Skips interim responses. Does no I/O.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace regent::server {

struct BucketResponse {
  unsigned status = 0;          // 0 until the header is complete
  std::optional<int64_t> date;  // Unix seconds
  std::string region;           // x-amz-bucket-region
  std::string body;
  bool is_too_large = false;  // then the body is empty
  bool keeps_alive = false;

  bool is_success() const { return status / 100 == 2; }
};

// The limit for a header, and for the body of a failure.
inline constexpr size_t kSmallResponseBytesMax = 32 << 10;

class ResponseParser {
 public:
  // The limit applies to the body of a success. nullopt: the response ends with its header, as that to CONNECT does.
  explicit ResponseParser(std::optional<size_t> body_bytes_max);
  ~ResponseParser();

  // Both return Unavailable for a malformed response. REQUIRES: not done, and no earlier error.
  absl::Status Feed(std::string_view bytes);
  absl::Status FeedEnd();

  bool has_begun() const { return fed_bytes_ > 0; }
  bool is_done() const { return is_done_; }
  BucketResponse& response() { return response_; }

 private:
  struct Beast;

  absl::Status Parse(std::string_view bytes);
  void Restart();
  void NoteProgress();

  const std::optional<size_t> body_bytes_max_;
  std::unique_ptr<Beast> beast_;
  std::string unparsed_;
  size_t fed_bytes_ = 0;
  bool is_done_ = false;
  BucketResponse response_;
};

}  // namespace regent::server
