#include "server/transport/grpc/h2_header_rules.h"

#include <array>
#include <cstddef>
#include <iterator>

namespace regent::server {
namespace {

constexpr std::string_view kPseudoHeaders[] = {":authority", ":method", ":path", ":scheme", ":protocol"};

constexpr uint8_t kInName = 1, kInValue = 2;

// Where each character may appear. Names consist of lower-case token characters; values may not contain control
// characters except tabs.
constexpr std::array<uint8_t, 256> MakeCharacters() {
  std::array<uint8_t, 256> characters{};
  for (size_t c = 0; c < characters.size(); ++c) {
    const bool is_control = (c < 0x20 && c != '\t') || c == 0x7f;
    const bool is_name =
        (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
        (c != 0 && std::string_view("!#$%&'*+-.^_`|~").find(static_cast<char>(c)) != std::string_view::npos);
    characters[c] = static_cast<uint8_t>((is_name ? kInName : 0) | (is_control ? 0 : kInValue));
  }
  return characters;
}
constexpr std::array<uint8_t, 256> kCharacters = MakeCharacters();

bool ConsistsOf(uint8_t kind, std::string_view text) {
  uint8_t common = kind;
  for (const char c : text) common &= kCharacters[static_cast<unsigned char>(c)];
  return common != 0;
}

}  // namespace

void H2HeaderRules::OnHeader(std::string_view name, std::string_view value) {
  if (!ConsistsOf(kInValue, value)) malformed_ = "a header value contains a control character";
  if (name.starts_with(':')) return OnPseudoHeader(name);
  saw_regular_ = true;
  if (name.empty() || !ConsistsOf(kInName, name))
    malformed_ = "a header name is empty or contains an invalid character";
  if (name == "connection") malformed_ = "the header connection is not allowed in HTTP/2";
  if (name == "host" && hosts_ < 2) ++hosts_;
}

void H2HeaderRules::OnPseudoHeader(std::string_view name) {
  if (saw_regular_) malformed_ = "a pseudo-header follows a regular header";
  for (size_t i = 0; i < std::size(kPseudoHeaders); ++i) {
    if (name != kPseudoHeaders[i]) continue;
    const auto bit = static_cast<uint8_t>(1 << i);
    if ((pseudo_seen_ & bit) != 0) malformed_ = "duplicate pseudo-header";
    pseudo_seen_ |= bit;
    return;
  }
  malformed_ = "unknown pseudo-header";
}

}  // namespace regent::server
