// Checks the segment files of Raft's log for corruption while the log is in use, so that damage is found before a
// restart depends on them. The check reads the segments as a start would, through file handles of its own.
//
// The running log may delete or recycle an old segment meanwhile, and such a segment looks damaged. So the caller may
// trust a finding only if the log has released no segment since the list of segments was made.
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
  uint64_t end = 0;  // the offset at which the segment's last batch ends
};

// Returns a check whose steps each read one segment. `files` must outlive the check.
std::unique_ptr<FileCheck> CheckSegments(Files& files, std::vector<WrittenSegment> segments);

}  // namespace regent::storage
