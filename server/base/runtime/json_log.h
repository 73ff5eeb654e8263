// Structured logging through glog: key-value fields are streamed after the message. log_line.h formats the lines.
//
//   LOG(INFO) << "ready to serve client requests" << Field("address", address);
//   {"level":"info","ts":"2026-01-02T03:04:05.678901Z","caller":"server/app/process/server.cc:42","msg":"ready …","address":"…"}
#pragma once

#include <glog/logging.h>

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>

namespace regent::server {

// In glog's message text, fields are delimited by characters that never occur in JSON strings.
inline constexpr char kFieldStart = '\x1e';
inline constexpr char kFieldValue = '\x1f';

// The character at the start of a text in UTF-8. A byte that does not begin a valid sequence is U+FFFD with size 1.
struct Character {
  uint32_t code = 0xfffd;
  size_t size = 1;
  bool is_invalid() const { return code == 0xfffd && size == 1; }
};
Character FirstCharacter(std::string_view text);  // REQUIRES: the text is not empty

// A JSON string with quotes, escaped; bytes that are not valid UTF-8 become U+FFFD.
std::string JsonString(std::string_view text);

// Formats a Unix time for log lines: "2026-01-02T03:04:05.678901Z".
std::string UtcText(double unix_seconds);

// A key-value pair for a log line, streamed after the message.
class Field {
 public:
  Field(std::string_view key, std::string_view value) : key_(key), json_(JsonString(value)) {}
  Field(std::string_view key, const char* value) : Field(key, std::string_view(value)) {}
  Field(std::string_view key, bool value) : key_(key), json_(value ? "true" : "false") {}
  template <std::integral Integer>
  Field(std::string_view key, Integer value) : key_(key), json_(std::to_string(value)) {}

  friend std::ostream& operator<<(std::ostream& out, const Field& field);

 private:
  std::string key_;
  std::string json_;
};

}  // namespace regent::server
