#include "server/cli/output.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <system_error>

namespace regent::server {
namespace {

constexpr size_t kBufferBytes = 64 << 10;

}  // namespace

void KeepOutputPrivate() {
  struct stat output {};
  if (fstat(STDOUT_FILENO, &output) != 0 || !S_ISREG(output.st_mode) || (output.st_mode & (S_IRWXG | S_IRWXO)) == 0)
    return;
  if (fchmod(STDOUT_FILENO, output.st_mode & S_IRWXU) == 0) return;
  const std::string why = std::generic_category().message(errno);
  std::cerr << "Warning: the output has a secret, but its file cannot be closed to other users: " << why << "\n";
}

absl::Status Output::Write(std::string_view text) {
  buffer_.append(text);
  return buffer_.size() < kBufferBytes ? absl::OkStatus() : Flush();
}

absl::Status Output::Flush() {
  for (std::string_view rest = buffer_; !rest.empty();) {
    const ssize_t count = ::write(descriptor_, rest.data(), rest.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EPIPE) return absl::CancelledError("the reader closed the output");
    if (count < 0) {
      return absl::InternalError("cannot write the output: " + std::generic_category().message(errno));
    }
    rest.remove_prefix(static_cast<size_t>(count));
  }
  buffer_.clear();
  return absl::OkStatus();
}

}  // namespace regent::server
