// Checks the segments of a log that is in use, as a start would read them, through file handles of its own. A segment that
// the log has retired in the meantime looks damaged, so damage counts only if the log has released nothing since.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "storage/disk/file_check.h"
#include "storage/disk/files.h"

namespace regent::storage {

struct WrittenSegment {
  std::string path;
  uint64_t end = 0;  // of its last batch
};

// Each step reads one segment. `files` must outlive the check.
std::unique_ptr<FileCheck> CheckSegments(Files& files, std::vector<WrittenSegment> segments);

}  // namespace regent::storage
