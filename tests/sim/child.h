// Runs a function in a child process, which may crash.
#pragma once

#include <sys/types.h>

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace regent::sim {

class Child {
 public:
  // Each child needs one call of Await.
  static Child Start(absl::FunctionRef<std::string()> work);
  // The result of the function. After a crash, the error has the child's standard error output, on one line.
  absl::StatusOr<std::string> Await() const;

 private:
  Child(pid_t pid, int output) : pid_(pid), output_(output) {}

  pid_t pid_;
  int output_;  // a pipe: the standard error output, a zero byte, and the result
};

}  // namespace regent::sim
