// Collects the messages that are logged while it exists.
#pragma once

#include <glog/logging.h>

#include <cstddef>
#include <string>
#include <vector>

namespace regent::testing {

class LogLines final : public google::LogSink {
 public:
  LogLines() { google::AddLogSink(this); }
  ~LogLines() override { google::RemoveLogSink(this); }
  LogLines(const LogLines&) = delete;
  LogLines& operator=(const LogLines&) = delete;

  void send(google::LogSeverity, const char*, const char*, int, const google::LogMessageTime&, const char* message,
            size_t size) override {
    texts.emplace_back(message, size);
  }

  std::vector<std::string> texts;
};

}  // namespace regent::testing
