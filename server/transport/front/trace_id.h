// Adds the ID of a client's distributed trace to a log line, so that an operator can match the line with the trace:
//
//   LOG(WARNING) << "..." << TraceId{traceparent};
#pragma once

#include <ostream>
#include <string_view>

#include "server/base/runtime/json_log.h"

namespace regent::server {

// Prints as the log field "trace id", or as nothing if the header contains no well-formed ID.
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
