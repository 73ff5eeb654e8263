// Parses arbitrary lines as a member file. What is accepted must be written and read again without a change.
#include "server/start/member_file.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using regent::server::ParseMemberFile;
  const auto file = ParseMemberFile("regent member 1\nprivate-key 00\n" + std::string(data, data + size));
  if (file.has_value() && ParseMemberFile(EncodeMemberFile(*file)) != file) std::abort();
  return 0;
}
