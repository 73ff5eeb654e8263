// Finds the fields of a cluster file (cluster_file.h) in a text that has passed through mail or a ticket. Such a text
// may have a greeting before the file and a signature after it, quote marks (">") before each line, and wrapped lines.
// A misread list of nodes can create a second cluster, so a line within the file is skipped only if it is a comment or
// the rest of a wrapped one. The function is pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

struct ClusterFileField {
  size_t line = 0;    // where the field begins, from 1
  std::string name;   // in lower case; it may be unknown
  std::string value;  // without a comment and without quotes
};

// Errors: InvalidArgument, with the line and what to change. They quote nothing from the text.
absl::StatusOr<std::vector<ClusterFileField>> FindClusterFileFields(std::string_view text);

}  // namespace regent::server
