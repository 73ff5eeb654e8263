// Takes arbitrary bytes as each message between a spare and a member, and as the history inside one.
#include "server/transport/forward/spare_wire.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"

namespace regent::server {
namespace {

// What was decoded must survive a second trip unchanged.
template <typename Decode, typename Encode>
void CheckSecondTrip(std::string_view input, Decode decode, Encode encode) {
  const auto first = decode(input);
  if (!first.has_value()) return;
  const std::string encoded = encode(*first);
  const auto second = decode(encoded);
  if (!second.has_value() || encode(*second) != encoded) std::abort();
}

}  // namespace
}  // namespace regent::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace server = regent::server;
  const std::string input(reinterpret_cast<const char*>(data), size);
  server::DecodeCaller(input);
  server::DecodeCaller(absl::Base64Escape(input));
  // The encoder adds defaults, which could take a larger report past its limit.
  server::CheckSecondTrip(input.substr(0, 4096), server::DecodeSpareReport, server::EncodeSpareReport);
  server::CheckSecondTrip(input, server::DecodeSpareAnswer, server::EncodeSpareAnswer);
  server::CheckSecondTrip(input, server::DecodeControlResponse, server::EncodeControlResponse);
  server::CheckSecondTrip(input, server::DecodeControlCall, [](const server::ControlCall& call) {
    return server::EncodeControlCall(call.request, call.only_reads);
  });
  server::CheckSecondTrip(
      input, [](std::string_view bytes) { return std::optional(server::DecodeKnownHistory(bytes)); },
      server::EncodeKnownHistory);
  return 0;
}
