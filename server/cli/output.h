// Buffered standard output. If the reader closes the pipe, as in `| head`, that is not an error of the command.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace regent::server {

// Call it before a command prints a secret. If the standard output is a file, which the shell has usually created for
// everybody to read, only its owner can read it afterwards. Warns on the standard error if that fails.
void KeepOutputPrivate();

class Output {
 public:
  // REQUIRES: the process ignores SIGPIPE, so that a closed pipe appears as a write error.
  explicit Output(int descriptor) : descriptor_(descriptor) {}

  // Cancelled: the reader closed the pipe. Other errors come from the operating system.
  [[nodiscard]] absl::Status Write(std::string_view text);
  [[nodiscard]] absl::Status Flush();

 private:
  const int descriptor_;
  std::string buffer_;
};

}  // namespace regent::server
