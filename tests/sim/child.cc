#include "tests/sim/child.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace regent::sim {

Child Child::Start(absl::FunctionRef<std::string()> work) {
  std::fflush(nullptr);
  int ends[2];
  PCHECK(pipe(ends) == 0);
  const pid_t pid = fork();
  PCHECK(pid >= 0);
  if (pid == 0) {
    PCHECK(dup2(ends[1], STDERR_FILENO) >= 0);
    const std::string result = '\0' + work();
    const bool is_written = std::fwrite(result.data(), 1, result.size(), stderr) == result.size();
    std::fflush(nullptr);
    _exit(is_written ? EXIT_SUCCESS : EXIT_FAILURE);
  }
  close(ends[1]);
  return {pid, ends[0]};
}

absl::StatusOr<std::string> Child::Await() const {
  std::string output;
  char buffer[4096];
  for (ssize_t size = 0; (size = read(output_, buffer, sizeof buffer)) > 0;)
    output.append(buffer, static_cast<size_t>(size));
  close(output_);
  int status = 0;
  PCHECK(waitpid(pid_, &status, 0) == pid_);
  if (const size_t zero = output.find('\0'); status == 0 && zero != std::string::npos) return output.substr(zero + 1);
  std::ranges::replace(output, '\n', ' ');
  return absl::InternalError(absl::StrCat("the process crashes with status ", status, ": ", output));
}

}  // namespace regent::sim
