// Parses the value of --log-rotation-config-json: when to rotate a log file, and how long to keep the rotated files.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

struct LogRotation {
  int64_t megabytes_max = 100;  // "maxsize": rotate the file at this size; 0 means 100
  int64_t days_max = 0;         // "maxage": delete rotated files after this time; 0: never
  int64_t files_max = 0;        // "maxbackups": number of rotated files to keep; 0: all
  bool local_time = false;      // "localtime": local time in the names of rotated files, instead of UTC
  bool compress = false;        // "compress": compress rotated files with gzip
};

// Parses a JSON object whose values are numbers, booleans, strings or null. Unknown keys are ignored, as in etcd.
absl::StatusOr<LogRotation> ParseLogRotation(std::string_view json);

}  // namespace regent::server
