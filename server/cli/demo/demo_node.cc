#include "server/cli/demo/demo_node.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/descriptor_io.h"
#include "server/base/runtime/system_error.h"
#include "server/cli/demo/demo_news.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kRestartDelay{1};  // RestartSec of the unit
constexpr size_t kDamagedBytes = 512;
constexpr size_t kLogStepBytes = 64 << 10;

// Other variables could lead a node to the data of an installed server, to systemd, or to a proxy.
std::vector<std::string> InheritedVariables() {
  std::vector<std::string> variables;
  for (const char* name : {"LD_LIBRARY_PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS"}) {
    if (const char* value = std::getenv(name)) variables.push_back(absl::StrCat(name, "=", value));
  }
  return variables;
}

}  // namespace

absl::StatusOr<DemoNode> DemoNode::Create(const std::string& directory, const std::string& name) {
  DemoNode node;
  node.directory_ = directory;
  node.name_ = name;
  // The kernel does not choose a bound port for other sockets, but SO_REUSEADDR lets the node listen on it.
  for (SocketAddress* address : {&node.client_, &node.peer_, &node.page_}) {
    address->host = "127.0.0.1";
    REGENT_RETURN_IF_ERROR(BindSocket(*address));
  }
  const std::string log = node.data_dir() + ".log";
  node.log_writer_ = OwnedFd(open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (node.log_writer_.get() >= 0) node.log_reader_ = OwnedFd(open(log.c_str(), O_RDONLY | O_CLOEXEC));
  if (node.log_reader_.get() < 0 || mkdir((node.data_dir() + "-member").c_str(), S_IRWXU) != 0)
    return absl::UnavailableError("cannot create files in " + directory + ": " + SystemError(errno));
  return node;
}

void DemoNode::Begin(std::string join) {
  join_ = std::move(join);
  SwitchOn();
}

void DemoNode::SwitchOff() {
  process_ = nullptr;
  start_at_.reset();
}

void DemoNode::Crash() {
  process_ = nullptr;
  start_at_ = SteadyNow() + kRestartDelay;
}

std::optional<std::string> DemoNode::LargestBlob() const {
  std::optional<std::string> largest;
  uintmax_t largest_bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator file(layout::MemberFolder(data_dir()), error), end; file != end;
       file.increment(error)) {
    const std::filesystem::path& path = file->path();
    if (!path.filename().string().starts_with(layout::kStorePrefix)) file.disable_recursion_pending();
    const uintmax_t bytes = path.extension() == ".blob" ? file->file_size(error) : 0;
    if (error || bytes <= largest_bytes) continue;
    largest = path.string();
    largest_bytes = bytes;
  }
  return largest;
}

// A compaction may replace a table before anything has read the damage. Blob files stay.
absl::StatusOr<std::string> DemoNode::Damage() const {
  std::string largest = LargestBlob().value_or("");
  if (largest.empty()) return absl::NotFoundError(name_ + " has no file with values yet: try again in a few seconds");
  const OwnedFd file(open(largest.c_str(), O_WRONLY | O_CLOEXEC));
  if (file.get() < 0 || lseek(file.get(), lseek(file.get(), 0, SEEK_END) / 2, SEEK_SET) < 0 ||
      !WriteToFile(file.get(), std::string(kDamagedBytes, '\0'))) {
    return absl::UnavailableError("cannot change " + largest + ": " + SystemError(errno));
  }
  return largest;
}

std::vector<std::string> DemoNode::Supervise() {
  const std::optional<int> ending = process_ == nullptr ? std::nullopt : process_->Ending();
  std::vector<std::string> news = ReadLog();
  if (ending == 0 || (ending.has_value() && WIFSIGNALED(*ending) && WTERMSIG(*ending) == SIGTERM)) {
    SwitchOff();
    news.push_back(name_ + (ending == 0 ? " was removed from the cluster." : " has shut down, and stays off."));
  } else if (ending.has_value()) {
    Crash();
    news.push_back("The process of " + name_ + " has ended. It restarts in a second.");
  }
  if (!start_at_.has_value() || SteadyNow() < *start_at_) return news;
  if (has_run_) news.push_back(name_ + " starts again.");
  if (const absl::Status launched = Launch(); !launched.ok()) {
    Crash();
    news.push_back(absl::StrCat(name_, " ", launched.message()));
  }
  return news;
}

absl::Status DemoNode::Launch() {
  ChildProcess::Launch launch{
      .program = "/proc/self/exe",
      .arguments = {"regent", "--self-healing", "--name=" + name_, "--data-dir=" + name_,
                    "--member-file-dir=" + name_ + "-member", "--listen-peer-urls=https://" + ToText(peer_),
                    "--initial-advertise-peer-urls=https://" + ToText(peer_),
                    "--listen-client-urls=http://" + ToText(client_),
                    "--advertise-client-urls=http://" + ToText(client_),
                    "--listen-metrics-urls=http://" + ToText(page_), "--local-announcements=false",
                    "--memory-bytes=134217728", "--auto-compaction-retention=10m", "--scrub-interval=5s"},
      .variables = InheritedVariables(),
      .directory = directory_,
      .output = log_writer_.get()};
  if (!join_.empty()) launch.variables.push_back("ETCD_JOIN=" + join_);
  REGENT_ASSIGN_OR_RETURN(process_, ChildProcess::Start(std::move(launch)));
  has_run_ = true;
  start_at_.reset();
  return absl::OkStatus();
}

std::vector<std::string> DemoNode::ReadLog() {
  if (!AppendFromFile(log_reader_.get(), kLogStepBytes, log_rest_)) return {};
  std::vector<std::string> lines = absl::StrSplit(log_rest_, '\n'), news;
  log_rest_ = lines.back();
  lines.pop_back();
  for (const std::string& line : lines) {
    if (std::string text = NewsInLog(name_, line); !text.empty()) news.push_back(std::move(text));
  }
  return news;
}

}  // namespace regent::server
