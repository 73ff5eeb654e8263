// Runs the fuzz target for a peer's stream on pseudo-random inputs with a fixed seed, so that every build tests it.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>

#include "server/transport/peer/frame.h"
#include "server/transport/peer/join_requests.h"
#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_codec.h"
#include "tests/server/transport/peer/random_message.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

TEST(FuzzPeerFrame, MessagesWithChangedBytesDecodeOrFail) {
  RandomMessages messages(1);
  std::mt19937_64 random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string input{static_cast<char>(random() | 1), '\x04'};
    server::AppendMessage(input, messages.Next({1}, {2}));
    input.resize(std::min<size_t>(input.size(), 3000));
    for (uint64_t changes = random() % 4; changes > 0; --changes) {
      input[1 + random() % (input.size() - 1)] = static_cast<char>(random());
    }
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

TEST(FuzzPeerFrame, RequestsToJoinWithChangedBytesDecodeOrFail) {
  const std::string request = *server::EncodeJoin({.secret = "0123456789abcdef",
                                                   .name = "n3",
                                                   .zone = "east",
                                                   .peer_urls = {"https://n3:2380", "https://n4:2380"}});
  std::mt19937_64 random(3);
  for (int i = 0; i < 20'000; ++i) {
    // The target adds the frame's header itself.
    std::string input = std::string(1, static_cast<char>(random() | 1)) + request.substr(server::kFrameHeaderBytes);
    for (uint64_t changes = random() % 3; changes > 0; --changes) {
      input[2 + random() % (input.size() - 2)] = static_cast<char>(random());
    }
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

TEST(FuzzPeerFrame, ReportsWithChangedBytesDecodeOrFail) {
  const server::MemberReport report{
      .leader = {1},
      .details = {.silent = {{2}}, .version = "1.0", .copies = {{}}, .witness = server::ReportWitness()}};
  std::mt19937_64 random(4);
  for (int i = 0; i < 20'000; ++i) {
    std::string input{static_cast<char>(random() | 1), '\x05'};
    server::AppendNote(input, report, i % 2 == 0 ? 0 : UINT8_MAX);
    for (uint64_t changes = random() % 3; changes > 0; --changes) {
      input[2 + random() % (input.size() - 2)] = static_cast<char>(random());
    }
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

TEST(FuzzPeerFrame, AnyBytesAsAStreamDecodeOrFail) {
  std::mt19937_64 random(2);
  for (int i = 0; i < 20'000; ++i) {
    std::string input(2 + random() % 80, '\0');
    for (char& byte : input) byte = static_cast<char>(random() % 3 == 0 ? random() : random() % 6);
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

}  // namespace
}  // namespace regent::testing
