// Decodes arbitrary bytes as a command of the log. A decoded command must encode to bytes with the same meaning. Memory
// use must be proportional to the input; the fuzzer's memory limit checks this.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "storage/state/command.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto command = regent::storage::DecodeCommand(bytes);
  if (!command.ok()) return 0;
  // The input may contain non-minimal varints, so the first encoding may differ from it. The second must equal the
  // first.
  const std::string encoded = regent::storage::EncodeCommand(*command);
  const auto again = regent::storage::DecodeCommand(encoded);
  if (encoded.size() > size || !again.ok() || regent::storage::EncodeCommand(*again) != encoded) std::abort();
  return 0;
}
