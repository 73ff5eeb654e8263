#include "server/cli/demo/demo.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/admin/operator_commands.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "server/cli/command_line.h"
#include "server/cli/demo/demo_cluster.h"
#include "server/startup/restore/deferred_signals.h"

namespace regent::server {
namespace {

constexpr int kDemoTickMilliseconds = 100;
constexpr size_t kTypedBytesMax = 256;
constexpr uintmax_t kDemoDiskBytes = 1 << 30;
constexpr auto kDemoFlags = std::to_array<FlagText>(
    {{"--port=", "  --port=2390    of the status page. Default: 2390, or a free one if it is busy\n"}});

Command DemoSyntax() {
  static const std::string kDetails =
      "The nodes listen only on 127.0.0.1, keep their files in a new directory in\n"
      "$TMPDIR or /tmp, and need no root. The demo writes a few keys a second, says\n"
      "what the cluster does, and reads these commands from its standard input:\n\n" +
      std::string(kDemoCommands);
  return {.name = "demo",
          .summary = "Run five nodes on this machine, to try out failures.",
          .details = kDetails,
          .examples =
              "  regent demo\n"
              "  regent demo --port=8080\n",
          .flags = {"--port="},
          .asks_server = false,
          .needs_root = false};
}

// The lines of the standard input. Its end does not end the demo.
class TypedLines {
 public:
  // Does not block.
  std::optional<std::string> Next() {
    const pid_t foreground = tcgetpgrp(STDIN_FILENO);
    if (foreground > 0 && foreground != getpgrp()) return std::nullopt;  // a read would suspend the process
    for (pollfd input{.fd = STDIN_FILENO, .events = POLLIN}; poll(&input, 1, 0) > 0;) {
      char next = 0;
      if (line_.size() == kTypedBytesMax || read(STDIN_FILENO, &next, 1) != 1 || next == '\n')
        return std::exchange(line_, "");
      line_ += next;
    }
    return std::nullopt;
  }

 private:
  std::string line_;
};

absl::StatusOr<std::string> CreateDemoDirectory() {
  const char* variable = std::getenv("TMPDIR");
  const std::string parent = variable == nullptr || *variable == '\0' ? "/tmp" : variable;
  const auto refuse = [&parent](const std::string& why) {
    return absl::FailedPreconditionError("cannot use " + parent + ": " + why + ". Set TMPDIR to another directory");
  };
  std::error_code error;
  const uintmax_t free_bytes = std::filesystem::space(parent, error).available;
  if (!error && free_bytes < kDemoDiskBytes)
    return refuse("it has " + BytesText(free_bytes) + " free, and the demo needs " + BytesText(kDemoDiskBytes));
  std::string path = (std::filesystem::absolute(parent, error) / "regent-demo-XXXXXX").string();
  if (mkdtemp(path.data()) == nullptr) return refuse(SystemError(errno));
  return path;
}

// No node runs any more when it returns.
absl::Status RunDemoIn(const std::string& directory, std::optional<uint16_t> port, const DeferredSignals& signals) {
  const auto pause = [&signals] {
    pollfd output{.fd = STDOUT_FILENO, .events = 0};  // reports a closed pipe or terminal
    return poll(&output, 1, kDemoTickMilliseconds) <= 0 && !signals.has_arrived();
  };
  DemoPage page;
  REGENT_RETURN_IF_ERROR(page.Open(port));
  DemoCluster cluster(page);
  std::cout << "Starting five nodes in " << Printable(directory) << std::endl;
  REGENT_RETURN_IF_ERROR(cluster.Form(directory, pause));
  std::cout << "\nReady. Open the status page, " << page.url() << ", and type a command here:\n\n"
            << kDemoCommands << std::endl;
  for (TypedLines input; pause(); cluster.Tick()) {
    const std::vector<std::string> words =
        absl::StrSplit(input.Next().value_or(""), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty()) continue;
    if (words.front() == "quit" || words.front() == "exit") break;
    cluster.Execute(words);
  }
  return absl::OkStatus();
}

absl::Status RunDemoAndCleanUp(std::optional<uint16_t> port, const DeferredSignals& signals) {
  REGENT_ASSIGN_OR_RETURN(const std::string directory, CreateDemoDirectory());
  absl::Status status = RunDemoIn(directory, port, signals);
  std::error_code error;
  std::filesystem::remove_all(directory, error);
  if (error) return absl::InternalError("cannot delete " + directory + ": " + error.message());
  if (!status.ok() && !absl::IsCancelled(status)) return status;
  std::cout << "\nThe demo has ended its nodes and deleted their files." << std::endl;
  return absl::OkStatus();
}

}  // namespace

SubCommand DemoCommand() { return DescribeCommand(DemoSyntax(), kDemoFlags); }

int RunDemo(const std::vector<std::string>& words) {
  SplitArguments split = Split(DemoSyntax(), words);
  if (split.help) {
    std::cout << DemoCommand().text;
    return kExitDone;
  }
  if (!split.words.empty())
    split.error = "unexpected argument \"" + split.words[0] + "\": type commands into the running demo";
  std::optional<uint16_t> port;
  for (const auto& [flag, value] : split.flags) {
    uint32_t number = 0;
    if (!absl::SimpleAtoi(value, &number) || number > UINT16_MAX)
      split.error = "--port must be a number up to 65535, not \"" + value + "\"";
    port = static_cast<uint16_t>(number);
  }
  if (!split.error.empty()) {
    std::cerr << UsageErrorText("demo", split.error);
    return kExitNoAnswer;
  }
  // A socket must not take the place of a closed standard stream.
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    if (fcntl(fd, F_GETFD) < 0) open("/dev/null", O_RDWR);
  }
  signal(SIGPIPE, SIG_IGN);
  const DeferredSignals signals([] {});
  const absl::Status status = RunDemoAndCleanUp(port, signals);
  if (!status.ok()) std::cerr << "regent demo: " << Printable(std::string(status.message())) << "\n";
  return status.ok() ? kExitDone : kExitNot;
}

}  // namespace regent::server
