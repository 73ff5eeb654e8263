// One node of `regent demo`: this program as a server on the loopback interface, supervised by the rules of
// deploy/systemd/regent.service. Its files in the demo's directory are NAME/, NAME-member/ and NAME.log.
//
// Owner: the main thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include "absl/status/statusor.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/clock.h"
#include "server/cli/child_process.h"

namespace regent::server {

class DemoNode {
 public:
  // Reserves the ports. They stay reserved while the node is down.
  static absl::StatusOr<DemoNode> Create(const std::string& directory, const std::string& name);

  // The first start. `join` is ADDRESS/TOKEN, or empty for a new cluster.
  void Begin(std::string join);
  void SwitchOn() { start_at_ = SteadyNow(); }  // REQUIRES: is_off()
  void SwitchOff();
  void Crash();  // SIGKILL, and a restart

  // The path of the store's largest file of values; nullopt before the first flush.
  std::optional<std::string> LargestBlob() const;
  // Overwrites a sector of that file, and returns its path.
  absl::StatusOr<std::string> Damage() const;

  // Starts the process when it is due. Returns sentences about what has happened to the node since the last call.
  std::vector<std::string> Supervise();

  const std::string& name() const { return name_; }
  std::string data_dir() const { return directory_ + "/" + name_; }
  const SocketAddress& client_address() const { return client_; }
  const SocketAddress& page_address() const { return page_; }
  pid_t process_id() const { return process_ == nullptr ? 0 : process_->id(); }  // 0: it does not run
  bool is_off() const { return process_ == nullptr && !start_at_.has_value(); }

 private:
  DemoNode() = default;
  absl::Status Launch();
  std::vector<std::string> ReadLog();

  std::string directory_, name_, join_;
  SocketAddress client_, peer_, page_;
  OwnedFd log_writer_, log_reader_;
  std::string log_rest_;  // an incomplete line
  bool has_run_ = false;
  std::optional<MonotonicTime> start_at_;
  std::unique_ptr<ChildProcess> process_;
};

}  // namespace regent::server
