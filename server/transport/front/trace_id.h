// Connects a line of the log with the client's distributed trace.
#pragma once

#include <ostream>
#include <string_view>

#include "server/base/runtime/json_log.h"

namespace regent::server {

// In a log line, this becomes the field "trace id", or nothing if the header has no ID.
struct TraceId {
  std::string_view traceparent;  // the header of W3C Trace Context: VERSION-TRACE-PARENT-FLAGS, in hexadecimal
};

inline std::ostream& operator<<(std::ostream& line, TraceId trace) {
  constexpr size_t kBegin = 3, kDigits = 32;
  const std::string_view header = trace.traceparent;
  const bool has_id =
      header.find('-') == kBegin - 1 && header.find_first_not_of("0123456789abcdef", kBegin) == kBegin + kDigits;
  return has_id ? line << Field("trace id", header.substr(kBegin, kDigits)) : line;
}

}  // namespace regent::server
