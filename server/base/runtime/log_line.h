// The formats of a log line.
//
//   json:      {"level":"info","ts":"2026-01-02T03:04:05.678901Z","caller":"server/app/process/server.cc:42","msg":"…","key":"…"}
//   console:   2026-01-02T03:04:05.678901Z<tab>info<tab>server/app/process/server.cc:42<tab>…<tab>{"key": "…"}
//   terminal:  03:04:05.678 info  …  key=…
//
// The first two are etcd's. In every format, control characters in the message and in the fields are escaped: a client
// can neither forge a log line nor send escape sequences to the terminal of an operator.
#pragma once

#include <glog/logging.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace regent::server {

enum class LogFormat { kJson, kConsole, kTerminal, kColoredTerminal };

// The parts of a log line. `message` is glog's text, including the fields of json_log.h.
struct LogLine {
  google::LogSeverity severity = google::GLOG_INFO;
  double unix_seconds = 0;  // the terminal formats show the local time, the others UTC
  std::string caller;       // "server/app/process/server.cc:42"
  std::string_view message;
  size_t fields_max = SIZE_MAX;  // delimiters before the last that many fields are a user's text
};

// The number of fields that this thread has streamed since the last call. glog calls its sinks on the thread that logs.
size_t TakeFieldCount();

// The result ends with a newline, its only one.
std::string FormatLogLine(const LogLine& line, LogFormat format);

}  // namespace regent::server
