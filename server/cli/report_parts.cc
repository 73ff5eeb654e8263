#include "server/cli/report_parts.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>
#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <thread>
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/admin/report_filter.h"
#include "server/base/bucket/descriptor_io.h"
#include "server/base/config/config_file.h"
#include "server/base/config/flags.h"
#include "server/base/config/version.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "server/cli/child_process.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"
#include "server/cli/usage.h"

namespace regent::server {
namespace {

using ReportText = absl::StatusOr<std::string>;

constexpr size_t kLogTailBytes = 4 << 20;
constexpr size_t kListedFilesMax = 10'000;

ReportText ServerPart(const ReportSources& sources, const std::string& target) {
  REGENT_ASSIGN_OR_RETURN(ControlResponse response, SendToServer({.is_unix = true, .host = sources.socket},
                                                                 {.method = "GET", .target = target}, sources.timeout));
  if (response.status == kHttpNotFound)
    return absl::UnimplementedError("the running server is older than this command");
  if (response.status != kHttpOk) return absl::UnavailableError(response.body);
  return HideCredentials(std::move(response.body));
}

// Of a file or a pipe.
ReportText LogTail(int fd) {
  lseek(fd, -static_cast<off_t>(kLogTailBytes), SEEK_END);  // fails for a pipe or a short file
  std::string tail;
  for (bool has_more = true; has_more;) {
    const size_t before = tail.size();
    if (!AppendFromFile(fd, kLogTailBytes, tail)) return absl::UnavailableError(SystemError(errno));
    has_more = tail.size() - before == kLogTailBytes;
    tail.erase(0, tail.size() - std::min(tail.size(), kLogTailBytes));
  }
  return FilterLog(tail);
}

ReportText LogFilePart(const std::string& path) {
  if (path == "-") return LogTail(STDIN_FILENO);
  const OwnedFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return absl::UnavailableError("cannot read " + path + ": " + SystemError(errno));
  return LogTail(file.get());
}

ReportText JournalPart() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::UnavailableError(SystemError(errno));
  const OwnedFd output(ends[0]);
  const auto journalctl = ChildProcess::Start(
      {.program = "journalctl",
       .arguments = {"journalctl", "--unit=regent", "--lines=10000", "--output=cat", "--all", "--quiet", "--no-pager"},
       .output = OwnedFd(ends[1]).get()});
  REGENT_RETURN_IF_ERROR(journalctl.status());
  REGENT_ASSIGN_OR_RETURN(std::string lines, LogTail(output.get()));
  if (lines.contains("\"caller\"")) return lines;
  return absl::NotFoundError("journalctl is missing or shows no lines: run the command as root, or use --log");
}

// The settings with which systemd would start the server.
absl::StatusOr<Settings> SettingsOfService() {
  const std::string path = kServiceSettings;
  if (access(kServiceSettings, R_OK) != 0)
    return absl::UnavailableError("cannot read " + path + ": " + SystemError(errno));
  REGENT_ASSIGN_OR_RETURN(const EnvironmentFile file, ParseEnvironmentFile(ReadSmallFile(path)));
  const std::string config_file = SettingIn(file, "ETCD_CONFIG_FILE");
  const FlagsOrError parsed = config_file.empty() ? ParseFlags({}, file.variables) : ParseConfigFile(config_file);
  if (const auto* flags = std::get_if<ParsedFlags>(&parsed)) return flags->settings;
  return absl::InvalidArgumentError(path + " leads to an invalid setting, which the server names when it starts");
}

ReportText FilesPart(const std::string& data_dir) {
  if (data_dir.empty()) return absl::NotFoundError("with --control-socket, it also needs --data-dir");
  std::error_code error, ignored;
  std::filesystem::recursive_directory_iterator file(data_dir,
                                                     std::filesystem::directory_options::skip_permission_denied, error),
      end;
  if (access(data_dir.c_str(), R_OK) != 0)
    return absl::UnavailableError("cannot read " + data_dir + ": " + SystemError(errno));
  std::vector<std::string> lines;
  for (; file != end && lines.size() < kListedFilesMax; file.increment(error)) {
    const uintmax_t bytes = file->file_size(ignored);
    lines.push_back(Printable(file->path().string()) + (ignored ? "\n" : absl::StrCat(" ", bytes, "\n")));
  }
  std::ranges::sort(lines);
  if (error || file != end) lines.emplace_back("The list is incomplete.\n");
  const std::filesystem::space_info space = std::filesystem::space(data_dir, ignored);
  return absl::StrCat(space.available, " of ", space.capacity, " bytes are free.\n", absl::StrJoin(lines, ""));
}

// The kernel completes a connection, and names its other end, even if that process hangs.
ReportText ProcessPart(const std::string& socket) {
  REGENT_ASSIGN_OR_RETURN(const OwnedFd connection, BeginConnect({.is_unix = true, .host = socket}));
  ucred server{};
  socklen_t size_bytes = sizeof server;
  getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &server, &size_bytes);
  const std::string process = absl::StrCat("/proc/", server.pid);
  std::string text = ReadSmallFile(process + "/status");
  if (text.empty()) return absl::NotFoundError("the server's process is not visible: run the command in its container");
  text += "\n" + ReadSmallFile(process + "/limits") + "\nThreads, and where they wait:\n";
  std::error_code error;
  for (std::filesystem::directory_iterator task(process + "/task", error), end; task != end; task.increment(error)) {
    const std::string state = ReadSmallFile(task->path() / "stat");  // "ID (NAME) STATE ..."
    absl::StrAppend(&text, state.substr(0, state.rfind(')') + 3), " ", ReadSmallFile(task->path() / "wchan"), "\n");
  }
  return text;
}

ReportText MachinePart() {
  utsname system{};
  uname(&system);
  std::string text = absl::StrCat(VersionText("regent"), system.sysname, " ", system.release, " ", system.machine, ", ",
                                  std::thread::hardware_concurrency(), " CPUs\n");
  for (const char* path : {"/etc/os-release", "/proc/uptime", "/proc/loadavg", "/proc/pressure/cpu",
                           "/proc/pressure/io", "/proc/pressure/memory", "/proc/meminfo"}) {
    if (const std::string contents = ReadSmallFile(path); !contents.empty())
      absl::StrAppend(&text, "\n", path, ":\n", contents);
  }
  return text;
}

// Another node on the same machine must not report the service's settings and log as its own.
bool IsDirectoryOfService(const std::string& data_dir, const absl::StatusOr<Settings>& service) {
  const std::filesystem::path own =
      service.ok() && !service->data_dir.empty() ? service->data_dir : FindDataDirectory({});
  std::error_code ignored;
  return data_dir == "/" / own || std::filesystem::equivalent(data_dir, "/" / own, ignored);
}

}  // namespace

std::vector<ReportPart> ReportParts(const ReportSources& sources) {
  const auto ask = [&sources](const char* target) { return std::bind_front(ServerPart, sources, target); };
  std::vector<ReportPart> parts = {
      {"status.txt", "the state of the cluster", ask("/status")},
      {"status.json", "the same with all fields", ask("/status?format=json")},
      {"metrics.txt", "the metrics of this node", ask("/metrics")},
      {"settings.txt", "its options that differ from the defaults", ask("/settings")},
      {"log.jsonl", "the recent log of its process", ask("/log")},
      {"usage.json", "keys, bytes and writes by resource",
       std::bind_front(FetchAnonymousUsage, sources.socket, sources.timeout)},
      {"process.txt", "the memory, limits and threads of the process", std::bind_front(ProcessPart, sources.socket)},
      {"files.txt", "names and sizes in the data directory", std::bind_front(FilesPart, sources.data_dir)},
      {"machine.txt", "versions, memory and load", MachinePart}};
  std::vector<std::string> log_files = sources.log_files;
  if (const absl::StatusOr<Settings> service = SettingsOfService(); IsDirectoryOfService(sources.data_dir, service)) {
    parts.push_back({"service.txt", "the options for the service's next start",
                     [service] { return service.ok() ? ReportText(FilterSettings(*service)) : service.status(); }});
    parts.push_back({"journal.jsonl", "the service's log, also of earlier processes", JournalPart});
    const Settings settings = service.value_or(Settings());
    for (const std::string& output : settings.log_outputs) {
      if (output.starts_with("/") && !output.starts_with("/dev/")) log_files.push_back(output);
    }
  }
  for (size_t i = 0; i < log_files.size(); ++i) {
    parts.push_back({absl::StrCat("log-", i + 1, ".jsonl"),
                     "the end of " + (log_files[i] == "-" ? "the standard input" : log_files[i]),
                     std::bind_front(LogFilePart, log_files[i])});
  }
  return parts;
}

}  // namespace regent::server
