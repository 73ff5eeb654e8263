// The files of `regent report`, and where each one comes from. They do not depend on each other, so a node that is stopped or
// hangs costs only those that need it.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>
#include "absl/status/statusor.h"

namespace regent::server {

struct ReportSources {
  std::string socket;
  std::string data_dir;  // empty: unknown
  std::vector<std::string> log_files;
  std::chrono::seconds timeout;  // for the server
};

struct ReportPart {
  std::string name;
  std::string description;
  // Returns text without secrets, or why there is none. Runs on any thread, and may block forever on a broken disk.
  std::function<absl::StatusOr<std::string>()> read;
};

std::vector<ReportPart> ReportParts(const ReportSources& sources);

}  // namespace regent::server
