// Decodes arbitrary bytes as a request. The decoder must not crash, and must agree with the protobuf library.
//
// The first byte selects the type of the request.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "api/contract/auth_wire.h"
#include "api/contract/validate.h"
#include "api/service/decode.h"
#include "tests/api/oracle.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  bool compared = false;
  const std::string difference = regent::api::CompareDecoders(data[0] % regent::api::kRequestKinds, bytes, &compared);
  if (!difference.empty()) {
    std::fprintf(stderr, "%s\n", difference.c_str());
    std::abort();
  }
  regent::api::TxnRequest txn;
  if (regent::api::Decode(bytes, 128, txn).ok()) (void)regent::api::Validate(txn, 128);
  using AuthKind = regent::api::AuthRequest::Kind;
  const auto kind = static_cast<AuthKind>(data[0] % (static_cast<int>(AuthKind::kLogin) + 1));
  if (const auto message = regent::api::DecodeAuthMessage(kind, bytes); message.ok()) {
    regent::api::AuthState state;
    state.roles["r"] =
        std::make_shared<const regent::api::Role>(regent::api::ParseRole(bytes).value_or(regent::api::Role()));
    state.PutUser("u", regent::api::ParseUser(bytes).value_or(regent::api::User{.roles = {"r"}}));
    (void)regent::api::AfterRequest(state, message->request);
  }
  return 0;
}
