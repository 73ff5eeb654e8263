// Parses arbitrary lines as a member file of each format. What is accepted must be written and read again without a change.
#include "server/startup/start/member_file.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "storage/disk/formats.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using regent::server::ParseMemberFile;
  for (const std::string format : {regent::storage::kMemberFileFormat, regent::storage::kSpareFileFormat}) {
    const auto file = ParseMemberFile(format + "\nprivate-key 00\n" + std::string(data, data + size));
    if (file.has_value() && ParseMemberFile(EncodeMemberFile(*file)) != file) std::abort();
  }
  return 0;
}
