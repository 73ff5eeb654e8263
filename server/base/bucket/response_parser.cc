#include "server/base/bucket/response_parser.h"

#include <algorithm>
#include <ctime>
#include <utility>

// Boost 1.74 needs <utility> first.
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

namespace regent::server {
namespace {

namespace http = boost::beast::http;

constexpr std::string_view kShortestLastChunk = "0\r\n\r\n";

std::optional<int64_t> ParseHttpDate(const std::string& text) {
  std::tm time{};
  if (strptime(text.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &time) == nullptr || time.tm_year < 70) return std::nullopt;
  return timegm(&time);
}

absl::Status MalformedResponse(const std::string& why) {
  return absl::UnavailableError("the response is not valid HTTP (" + why +
                                "): check the port, and whether it needs https://");
}

}  // namespace

struct ResponseParser::Beast {
  http::response_parser<http::string_body> parser;
};

ResponseParser::ResponseParser(std::optional<size_t> body_bytes_max) : body_bytes_max_(body_bytes_max) { Restart(); }
ResponseParser::~ResponseParser() = default;

absl::Status ResponseParser::Feed(std::string_view bytes) {
  // Small steps keep each field, also of a trailer, below the 64 KiB at which Beast throws.
  constexpr size_t kStepBytes = 16 << 10;
  while (!bytes.empty() && !is_done_) {
    const std::string_view step = bytes.substr(0, kStepBytes);
    bytes.remove_prefix(step.size());
    if (absl::Status parsed = Parse(step); !parsed.ok()) return parsed;
  }
  if (!bytes.empty() || !unparsed_.empty()) response_.keeps_alive = false;
  return absl::OkStatus();
}

absl::Status ResponseParser::FeedEnd() {
  if (response_.status == 0 || beast_->parser.chunked() || beast_->parser.content_length()) {
    return absl::UnavailableError("the connection was closed before the response was complete");
  }
  response_.body = std::move(beast_->parser.get().body());
  is_done_ = true;
  return absl::OkStatus();
}

absl::Status ResponseParser::Parse(std::string_view bytes) {
  fed_bytes_ += bytes.size();
  if (!unparsed_.empty()) bytes = unparsed_.append(bytes);
  while (!bytes.empty() && !is_done_) {
    // Beast 1.74 may overlook the end of a header that it gets in pieces.
    if (response_.status == 0 && bytes.starts_with('H') && !bytes.contains("\r\n\r\n")) break;
    // It aborts when it resumes the last chunk with fewer bytes than this. The rest of a chunked body is never shorter.
    if (beast_->parser.chunked() && bytes.size() < kShortestLastChunk.size()) break;
    boost::beast::error_code error;
    bytes.remove_prefix(beast_->parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error));
    if (error == http::error::need_more) break;
    if (error) return MalformedResponse(error.message());
    if (beast_->parser.is_header_done()) NoteProgress();
  }
  unparsed_ = std::string(bytes);
  // A chunk of one byte takes six.
  const size_t fed_bytes_max = kSmallResponseBytesMax + 6 * beast_->parser.get().body().size();
  if (!is_done_ && (unparsed_.size() > kSmallResponseBytesMax || fed_bytes_ > fed_bytes_max))
    return MalformedResponse("its headers are too long");
  return absl::OkStatus();
}

void ResponseParser::Restart() {
  beast_ = std::make_unique<Beast>();
  beast_->parser.header_limit(kSmallResponseBytesMax);
  beast_->parser.body_limit(UINT64_MAX);  // NoteProgress knows the status, and checks before Beast reserves memory
  beast_->parser.skip(!body_bytes_max_);
}

void ResponseParser::NoteProgress() {
  auto& parser = beast_->parser;
  auto& message = parser.get();
  if (message.result_int() < 200) {
    Restart();
    return;
  }
  if (response_.status == 0) {
    response_.status = message.result_int();
    response_.date = ParseHttpDate(std::string(message[http::field::date]));
    response_.region = std::string(message["x-amz-bucket-region"]);
  }
  const size_t bytes_max = response_.is_success() ? body_bytes_max_.value_or(SIZE_MAX) : kSmallResponseBytesMax;
  response_.is_too_large = std::max<uint64_t>(parser.content_length().value_or(0), message.body().size()) > bytes_max;
  is_done_ = response_.is_too_large || parser.is_done();
  if (!is_done_ || response_.is_too_large) return;
  response_.body = std::move(message.body());
  response_.keeps_alive = parser.keep_alive();
}

}  // namespace regent::server
