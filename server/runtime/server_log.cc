#include "server/runtime/server_log.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>

#include "server/runtime/printable.h"

namespace regent::server {
namespace {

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

// A single write per line keeps lines of different threads apart. There is nowhere to report errors.
void WriteLine(int descriptor, const std::string& line) {
  [[maybe_unused]] const ssize_t written = write(descriptor, line.data(), line.size());
}

}  // namespace

ServerLog::ServerLog(const Options& options)
    : least_(LeastSeverity(options.level)), file_format_(options.format.value_or(LogFormat::kJson)) {
  google::InitGoogleLogging("regent");
  FLAGS_stderrthreshold = google::NUM_SEVERITIES;
  for (google::LogSeverity severity = 0; severity < google::NUM_SEVERITIES; ++severity) {
    google::SetLogDestination(severity, "");
  }
  TakeFieldCount();  // of lines before this log
  google::AddLogSink(this);
}

absl::StatusOr<std::unique_ptr<ServerLog>> ServerLog::Open(const Options& options) {
  std::vector<Stream> streams;
  std::vector<std::unique_ptr<LogFile>> files;
  const auto add = [&](int descriptor) {
    const auto is_same = [&](const Stream& stream) { return stream.descriptor == descriptor; };
    if (std::any_of(streams.begin(), streams.end(), is_same)) return;
    streams.push_back({descriptor, options.format.value_or(DefaultFormat(descriptor))});
  };
  const bool silent = std::count(options.outputs.begin(), options.outputs.end(), "/dev/null") > 0;
  for (const std::string& output : silent ? std::vector<std::string>() : options.outputs) {
    if (output == "stdout") {
      add(STDOUT_FILENO);
    } else if (output == "default" || output == "stderr" || output == "systemd/journal") {
      add(STDERR_FILENO);
    } else {
      absl::StatusOr<std::unique_ptr<LogFile>> file = LogFile::Open(output, options.rotation);
      if (!file.ok()) {
        return absl::UnavailableError("open sink \"" + output + "\": " + std::string(file.status().message()));
      }
      files.push_back(*std::move(file));
    }
  }
  std::unique_ptr<ServerLog> log(new ServerLog(options));  // the constructor is private
  log->streams_ = std::move(streams);
  log->files_ = std::move(files);
  return log;
}

ServerLog::~ServerLog() {
  google::RemoveLogSink(this);
  google::ShutdownGoogleLogging();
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
  const auto in = [&](LogFormat format) { return format == LogFormat::kJson ? json : FormatLogLine(parts, format); };
  recent_.Add(json);
  for (const Stream& stream : streams_) WriteLine(stream.descriptor, in(stream.format));
  if (files_.empty()) return;
  const std::string text = in(file_format_);
  for (const auto& file : files_) file->Write(text);
}

void ServerLog::ShowHint(const std::string& text) const {
  if (least_ > google::GLOG_INFO) return;
  for (const Stream& stream : streams_) {
    const bool is_terminal = stream.format == LogFormat::kTerminal || stream.format == LogFormat::kColoredTerminal;
    if (is_terminal) WriteLine(stream.descriptor, Printable(text) + "\n");
  }
}

}  // namespace regent::server
