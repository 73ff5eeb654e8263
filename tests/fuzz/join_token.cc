// Reads arbitrary text as a join target. A target that parses must have a valid token, and the shown text
// must hide it.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "server/transport/peer/join_token.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace regent;  // NOLINT: the whole file is about it
  const std::string text(reinterpret_cast<const char*>(data), size);
  const auto target = server::ParseJoinTarget(text);
  const std::string shown = server::HideJoinTokens(text);
  if (!target.ok()) return 0;
  const std::string token = server::FormatJoinToken(target->token);
  if (!text.ends_with("/" + token) || target->port == 0 || shown.ends_with(token)) std::abort();
  return 0;
}
