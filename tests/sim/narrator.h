// Prints the log lines of a simulated run with their virtual time and machine, if Narrator::Enable was called.
#pragma once

#include "glog/logging.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

class Narrator final : private google::LogSink {
 public:
  static void Enable();

  explicit Narrator(const Scheduler& scheduler);
  ~Narrator() override;

 private:
  using google::LogSink::send;
  void send(google::LogSeverity severity, const char* path, const char* file, int line,
            const google::LogMessageTime& time, const char* message, size_t size) override;

  const Scheduler& scheduler_;
  const MonotonicTime begun_;
};

}  // namespace regent::sim
