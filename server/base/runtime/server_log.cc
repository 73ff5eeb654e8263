#include "server/base/runtime/server_log.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cctype>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <utility>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr unsigned kCrashReportSeconds = 2;

std::atomic<const ServerLog*> log_of_process{nullptr};

google::LogSeverity LeastSeverity(std::string level) {
  for (char& c : level) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (level == "warn" || level == "warning") return google::GLOG_WARNING;
  if (level == "error") return google::GLOG_ERROR;
  if (level == "panic" || level == "dpanic" || level == "fatal") return google::GLOG_FATAL;
  return google::GLOG_INFO;
}

// The path relative to the source tree, without the build machine's directories.
std::string_view Caller(std::string_view full_filename) {
  for (const std::string_view root : {"/server/", "/storage/", "/raft/", "/api/"}) {
    const size_t at = full_filename.rfind(root);
    if (at != std::string_view::npos) return full_filename.substr(at + 1);
  }
  const size_t slash = full_filename.rfind('/');
  return slash == std::string_view::npos ? full_filename : full_filename.substr(slash + 1);
}

// See https://no-color.org.
bool HasColors() {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string_view(value == nullptr ? "" : value);
  };
  return variable("NO_COLOR").empty() && !variable("TERM").empty() && variable("TERM") != "dumb";
}

LogFormat DefaultFormat(int descriptor) {
  if (isatty(descriptor) == 0) return LogFormat::kJson;
  return HasColors() ? LogFormat::kColoredTerminal : LogFormat::kTerminal;
}

bool IsSameFile(int one, int other) {
  struct stat first = {}, second = {};
  return fstat(one, &first) == 0 && fstat(other, &second) == 0 && first.st_dev == second.st_dev &&
         first.st_ino == second.st_ino;
}

std::string DescribeGap(uint64_t dropped, LogFormat format) {
  const std::string message =
      "dropped " + std::to_string(dropped) + " log lines, because this output did not take them";
  return FormatLogLine({.severity = google::GLOG_WARNING,
                        .unix_seconds = UnixSeconds(),
                        .caller = std::string(Caller(__FILE__)) + ":" + std::to_string(__LINE__),
                        .message = message},
                       format);
}

// glog and the C++ library write their reports straight to stderr, and abort only afterwards. The alarm needs a handler, because
// the first process of a container ignores signals that have none.
void PrepareCrash() {
  ServerLog::Flush();
  std::signal(SIGALRM, [](int) { std::abort(); });
  alarm(kCrashReportSeconds);
}

void InstallEndHooks() {
  [[maybe_unused]] static const int registered = std::at_quick_exit(ServerLog::Flush);
  static const std::terminate_handler report_and_abort = std::set_terminate([] {
    PrepareCrash();
    report_and_abort();
  });
}

}  // namespace

ServerLog::ServerLog(const Options& options, std::vector<Output> outputs)
    : least_(LeastSeverity(options.level)), waits_(options.waits), outputs_(std::move(outputs)) {
  google::InitGoogleLogging("regent");
  FLAGS_stderrthreshold = google::NUM_SEVERITIES;
  for (google::LogSeverity severity = 0; severity < google::NUM_SEVERITIES; ++severity) {
    google::SetLogDestination(severity, "");
  }
  TakeFieldCount();  // of lines before this log
  log_of_process = this;
  InstallEndHooks();
  google::AddLogSink(this);
}

absl::StatusOr<std::unique_ptr<ServerLog>> ServerLog::Open(const Options& options) {
  std::vector<Output> outputs;
  const auto add = [&outputs](LogFormat format, auto write) {
    const auto describe_gap = [format](uint64_t dropped) { return DescribeGap(dropped, format); };
    outputs.push_back({std::make_unique<LogOutput>(LogOutput::Target{std::move(write), describe_gap}), format});
  };
  bool has_stdout = false, has_stderr = false;
  const bool silent = std::count(options.outputs.begin(), options.outputs.end(), "/dev/null") > 0;
  for (const std::string& output : silent ? std::vector<std::string>() : options.outputs) {
    if (output == "stdout") {
      has_stdout = true;
    } else if (output == "default" || output == "stderr" || output == "systemd/journal") {
      has_stderr = true;
    } else {
      absl::StatusOr<std::unique_ptr<LogFile>> file = LogFile::Open(output, options.rotation);
      if (!file.ok()) {
        return absl::UnavailableError("open sink \"" + output + "\": " + std::string(file.status().message()));
      }
      add(options.format.value_or(LogFormat::kJson),
          [opened = *std::move(file)](std::string_view line) { return opened->Write(line); });
    }
  }
  const auto add_stream = [&](int descriptor, bool repeats_on_stdout) {
    add(options.format.value_or(DefaultFormat(descriptor)), [=](std::string_view line) {
      return WriteAll(descriptor, line) && (!repeats_on_stdout || WriteAll(STDOUT_FILENO, line));
    });
  };
  // Two threads would tear each other's long lines on one pipe.
  const bool is_one_stream = has_stdout && has_stderr && IsSameFile(STDOUT_FILENO, STDERR_FILENO);
  if (has_stderr) add_stream(STDERR_FILENO, is_one_stream);
  if (has_stdout && !is_one_stream) add_stream(STDOUT_FILENO, /*repeats_on_stdout=*/false);
  return std::unique_ptr<ServerLog>(new ServerLog(options, std::move(outputs)));  // the constructor is private
}

ServerLog::~ServerLog() {
  google::RemoveLogSink(this);
  google::ShutdownGoogleLogging();
  log_of_process = nullptr;
}

void ServerLog::Flush() {
  const ServerLog* log = log_of_process;
  if (log == nullptr) return;
  for (const Output& output : log->outputs_) output.queue->Flush();
}

uint64_t ServerLog::DroppedLines() {
  const ServerLog* log = log_of_process;
  if (log == nullptr) return 0;
  uint64_t dropped = 0;
  for (const Output& output : log->outputs_) dropped += output.queue->dropped();
  return dropped;
}

void ServerLog::send(google::LogSeverity severity, const char* full_filename, const char* /*base_filename*/, int line,
                     const google::LogMessageTime& time, const char* message, size_t message_length) {
  const size_t field_count = TakeFieldCount();
  if (severity < least_) return;
  const LogLine parts{.severity = severity,
                      .unix_seconds = static_cast<double>(time.timestamp()) + (time.usec() + 0.5) / 1e6,
                      .caller = std::string(Caller(full_filename)) + ":" + std::to_string(line),
                      .message = std::string_view(message, message_length),
                      .fields_max = field_count};
  const std::string json = FormatLogLine(parts, LogFormat::kJson);
  recent_.Add(json);
  for (const Output& output : outputs_) {
    output.queue->Add(output.format == LogFormat::kJson ? json : FormatLogLine(parts, output.format));
    if (waits_) output.queue->Drain();
  }
  if (severity == google::GLOG_FATAL) PrepareCrash();
}

void ServerLog::ShowHint(const std::string& text) const {
  if (least_ > google::GLOG_INFO) return;
  for (const Output& output : outputs_) {
    const bool is_terminal = output.format == LogFormat::kTerminal || output.format == LogFormat::kColoredTerminal;
    if (is_terminal) output.queue->Add(Printable(text) + "\n");
  }
}

}  // namespace regent::server
