// One node of `regent demo`, a local cluster for trying out failures. The node is a child process that runs this
// program as a server on the loopback interface. This class plays the part of systemd, with the restart rules of
// deploy/systemd/regent.service, and injects the failures that the user asks for.
//
// The node's files in the demo's directory are NAME/ (its data), NAME-member/ (the member file, with which it rejoins
// after losing its data) and NAME.log.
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
  // Creates the node's files and reserves its ports, but starts no process. The ports stay reserved while the node is
  // down.
  static absl::StatusOr<DemoNode> Create(const std::string& directory, const std::string& name);

  // Schedules the first start. `join` is ADDRESS/TOKEN of the cluster to join, or empty to create a new cluster.
  void Begin(std::string join);
  void SwitchOn() { start_at_ = SteadyNow(); }  // schedules a start. REQUIRES: is_off()
  void SwitchOff();                             // kills the process, which stays off until SwitchOn
  void Crash();                                 // kills the process, and schedules a restart

  // The path of the largest RocksDB blob file, which holds values; nullopt before the store's first flush.
  std::optional<std::string> LargestBlob() const;
  // Overwrites a sector of the largest blob file, and returns the file's path.
  absl::StatusOr<std::string> Damage() const;

  // Call it regularly. Starts the process when a start is due, and returns sentences for the user about what has
  // happened to the node since the last call.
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
