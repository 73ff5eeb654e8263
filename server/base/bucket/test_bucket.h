// Tests a bucket before an archive relies on it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/archive/bucket.h"

namespace regent::server {

// Writes, reads, lists in pages, and deletes a few small objects. Blocks. Returns warnings for the operator: about a refused
// deletion, and about a clock that differs from `now`, this machine's Unix seconds.
//
// This also prepares a directory, which accepts objects only after a test: see object_directory.h.
absl::StatusOr<std::vector<std::string>> TestBucket(storage::Bucket& bucket, int64_t now);

}  // namespace regent::server
