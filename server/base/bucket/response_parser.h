// An incremental parser for one HTTP/1 response from an S3 server or a proxy, built on Boost.Beast. It limits the size
// of the header and the body, so that a faulty server cannot exhaust the memory, and it skips interim (1xx) responses.
// It does no I/O: the caller feeds it the received bytes until is_done(), and then takes response().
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
  std::optional<int64_t> date;  // the Date header, in Unix seconds
  std::string region;           // the header x-amz-bucket-region
  std::string body;
  bool is_too_large = false;  // the body exceeds its limit, so `body` is empty
  bool keeps_alive = false;   // the connection can be used for another request

  bool is_success() const { return status / 100 == 2; }
};

// The size limit for the header, and for the body of a response that is not a success.
inline constexpr size_t kSmallResponseBytesMax = 32 << 10;

class ResponseParser {
 public:
  // `body_bytes_max` limits the body of a success. With nullopt, the response ends with its header, as the response to
  // CONNECT does.
  explicit ResponseParser(std::optional<size_t> body_bytes_max);
  ~ResponseParser();

  // Feed parses the next bytes. FeedEnd tells the parser that the server has closed the connection. Both return
  // Unavailable if the response is malformed or cut off. REQUIRES: !is_done(), and no earlier call has failed.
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
