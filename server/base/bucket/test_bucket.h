// Checks that a bucket (S3 or a directory) works before the archive, the continuous backup, relies on it. Wrong
// permissions or an incompatible server thus show at the setup, and not at a restore. This is production code, not a
// test double.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/archive/bucket.h"

namespace regent::server {

// Writes a few small objects, reads one, lists them in pages, and deletes them. Blocks. Returns warnings for the
// operator if the deletion is refused, or if the bucket's clock differs from `now`, this machine's time in Unix
// seconds. Every other failure is an error.
//
// The test also initializes an empty directory, which accepts other objects only afterwards (object_directory.h).
absl::StatusOr<std::vector<std::string>> TestBucket(storage::Bucket& bucket, int64_t now);

}  // namespace regent::server
