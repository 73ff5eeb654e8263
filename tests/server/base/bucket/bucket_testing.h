// What the tests of buckets share.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "absl/status/status.h"
#include "server/base/bucket/descriptor_io.h"

namespace regent::server {

// Matches a status.
inline auto FailsWith(absl::StatusCode code, const std::string& part) {
  return ::testing::ResultOf(
      [](const absl::Status& status) { return status.ToString(); },
      ::testing::AllOf(::testing::StartsWith(absl::StatusCodeToString(code)), ::testing::HasSubstr(part)));
}

struct ScratchDirectory {
  ScratchDirectory() { std::filesystem::create_directories(path); }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ~ScratchDirectory() {
    std::error_code error;  // a cancelled call may still remove its file
    std::filesystem::remove_all(path, error);
  }

  const std::string path = ::testing::TempDir() + "bucket-" + UniqueSuffix();
};

}  // namespace regent::server
