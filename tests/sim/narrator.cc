#include "tests/sim/narrator.h"

#include <algorithm>
#include <cstdio>
#include <string>

#include "server/base/runtime/json_log.h"

namespace regent::sim {

void Narrator::Enable() {
  google::InitGoogleLogging("sim");
  for (int severity = 0; severity < google::NUM_SEVERITIES; ++severity) google::SetLogDestination(severity, "");
  FLAGS_logtostderr = false;
  FLAGS_stderrthreshold = google::FATAL;
  FLAGS_minloglevel = google::INFO;
}

Narrator::Narrator(const Scheduler& scheduler) : scheduler_(scheduler), begun_(scheduler.now()) {
  google::AddLogSink(this);
}

Narrator::~Narrator() { google::RemoveLogSink(this); }

void Narrator::send(google::LogSeverity /*severity*/, const char* /*path*/, const char* /*file*/, int /*line*/,
                    const google::LogMessageTime& /*time*/, const char* message, size_t size) {
  std::string text(message, size);
  std::ranges::replace(text, server::kFieldStart, ' ');
  std::ranges::replace(text, server::kFieldValue, '=');
  std::printf("%8.3f %-3s %s\n", std::chrono::duration<double>(scheduler_.now() - begun_).count(),
              scheduler_.running_machine().c_str(), text.c_str());
  std::fflush(stdout);
}

}  // namespace regent::sim
