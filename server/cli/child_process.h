// A process that never outlives this object or the thread that has started it, not even after SIGKILL. It has its own session,
// so the terminal sends it no signals.
//
// Owner: one thread.
#pragma once

#include <sys/types.h>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include "absl/status/statusor.h"

namespace regent::server {

class ChildProcess {
 public:
  struct Launch {
    std::string program;                 // a path, or a name in PATH
    std::vector<std::string> arguments;  // with the program's name
    std::vector<std::string> variables;  // the whole environment, as NAME=VALUE
    std::string directory = "/";
    int output = -1;  // becomes stdout and stderr
  };

  // If the program cannot be executed, the process exits with 127.
  static absl::StatusOr<std::unique_ptr<ChildProcess>> Start(Launch launch);

  ~ChildProcess();  // kills the process, and waits for it
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  pid_t id() const { return id_; }

  // The status as from waitpid; nullopt while the process runs.
  std::optional<int> Ending();

 private:
  explicit ChildProcess(pid_t id) : id_(id) {}

  const pid_t id_;
  std::optional<int> ending_;
};

}  // namespace regent::server
