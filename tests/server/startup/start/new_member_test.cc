// What stops a new member before it has written anything, and the advice that the operator gets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/startup/start/joining_node.h"
#include "server/startup/start/open_node_storage.h"
#include "storage/disk/posix_files.h"
#include "tests/support/memory_disk.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;

TEST(NewMember, RefusesAMalformedTokenUnlessItHasData) {
  testing::MemoryDisk disk;
  Settings settings;
  settings.data_dir = "/data";
  settings.peer_auto_tls = true;
  const auto judge = [&](const std::string& join) {
    settings.join = join;
    return std::string(CheckJoinTarget(settings, disk).message());
  };
  EXPECT_THAT(judge("10.0.0.1:2380/abc"), HasSubstr("the join token has 3 characters instead of 64"));
  EXPECT_THAT(judge("10.0.0.1:2380"), HasSubstr("must have the form ADDRESS/TOKEN"));
  EXPECT_THAT(judge("@/no/such"), HasSubstr("cannot read the file of --join"));
  EXPECT_EQ(judge("10.0.0.1:2380/" + std::string(64, 'a')), "");
  ASSERT_TRUE(disk.CreateFolder("/data").ok());
  ASSERT_TRUE(disk.CreateFolder("/data/member").ok());
  EXPECT_EQ(judge("@/no/such"), "") << "a member with data does not join again";
}

TEST(NewMember, SaysWhatToDoIfItsDataDirectoryCannotBeCreated) {
  Settings settings;
  settings.data_dir = "/dev/null/data";
  Metrics metrics;
  const auto opened = OpenNodeStorage(settings, {.files = std::make_shared<storage::PosixFiles>()}, 1, metrics);
  EXPECT_THAT(std::string(opened.status().message()), HasSubstr("create folder /dev/null/data: "));
  EXPECT_THAT(std::string(opened.status().message()), HasSubstr("Give a --data-dir"));
}

}  // namespace
}  // namespace regent::server
