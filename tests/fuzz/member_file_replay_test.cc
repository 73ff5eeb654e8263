// Runs the fuzz target for member files on changed files with a fixed seed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <random>

#include "server/startup/start/member_file.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::server {
namespace {

TEST(FuzzMemberFile, ChangedFilesParseOrFail) {
  MemberFile file{MemberFile::Role::kMember,
                  1,
                  2,
                  3,
                  4,
                  1,
                  6,
                  7,
                  "key\n",
                  "token",
                  {"eth 0"},
                  {{.id = 8, .peer_urls = {"a", "b"}, .key = "k"}}};
  file.spares = {{.id = 9, .peer_urls = {"c"}, .key = "s"}};
  file.history = {.epoch = {.voters = 3}, .left_behind = {{5, {}}}, .returning = {"r"}};
  ASSERT_EQ(ParseMemberFile(EncodeMemberFile(file)), file);
  std::mt19937_64 random(1);
  int refused = 0;
  for (int i = 0; i < 5'000; ++i) {
    file.role = static_cast<MemberFile::Role>(i % 3);
    std::string input = EncodeMemberFile(file);
    input[random() % input.size()] = "0f \nz"[random() % 5];
    if (random() % 4 == 0) input.resize(random() % input.size());
    refused += ParseMemberFile(input).has_value() ? 0 : 1;
    LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size());
  }
  EXPECT_THAT(refused, ::testing::AllOf(::testing::Gt(500), ::testing::Lt(4'500)));
}

}  // namespace

}  // namespace regent::server
