// Lists the files in the support bundle that `regent report` writes, each with a function that collects its contents.
// The parts do not depend on each other. So if the node is stopped or hangs, only the parts that need the node are
// missing.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>
#include "absl/status/statusor.h"

namespace regent::server {

// Where the parts get their contents.
struct ReportSources {
  std::string socket;                  // the path of the server's control socket
  std::string data_dir;                // empty: unknown
  std::vector<std::string> log_files;  // from --log; "-" is the standard input
  std::chrono::seconds timeout;        // for each request to the server
};

// One file of the bundle.
struct ReportPart {
  std::string name;         // the file's name, such as "status.txt"
  std::string description;  // for the bundle's table of contents
  // Returns the file's text, without secrets, or the reason why there is none. Runs on any thread, and may block
  // forever on a broken disk.
  std::function<absl::StatusOr<std::string>()> read;
};

std::vector<ReportPart> ReportParts(const ReportSources& sources);

}  // namespace regent::server
