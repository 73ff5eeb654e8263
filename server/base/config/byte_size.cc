#include "server/base/config/byte_size.h"

#include <charconv>
#include <cmath>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "server/base/config/number.h"

namespace regent::server {
namespace {

std::optional<double> BytesOfUnit(std::string_view written) {
  const std::string lower = absl::AsciiStrToLower(std::string(written));
  std::string_view unit = lower;
  if (unit == "b") return 1;
  if (unit.ends_with('b')) unit.remove_suffix(1);
  const bool is_binary = unit.ends_with('i');
  if (is_binary) unit.remove_suffix(1);
  const size_t prefix = unit.size() == 1 ? std::string_view("kmgt").find(unit[0]) : std::string_view::npos;
  if (prefix == std::string_view::npos) return std::nullopt;
  return std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(prefix + 1));
}

}  // namespace

absl::StatusOr<uint64_t> ParseByteSize(std::string_view text) {
  if (const UnsignedNumber plain = ReadUnsigned(text); !plain.error.has_value()) return plain.value;
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789."));
  std::string_view unit = text.substr(digits.size());
  if (unit.starts_with(' ')) unit.remove_prefix(1);
  double number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  const std::optional<double> factor = BytesOfUnit(unit);
  constexpr double kBytesMax = 0x1p53;  // a double holds every whole number up to here
  if (error != std::errc() || end != std::to_address(digits.end()) || !factor.has_value() ||
      number * *factor > kBytesMax) {
    return absl::InvalidArgumentError("\"" + std::string(text) + "\" is not a size such as 512MiB, 1.5GB or 134217728");
  }
  // A decimal fraction has no exact binary form, so 1.005 times 1000 is slightly below 1005.
  return static_cast<uint64_t>(number * *factor + 0.01);
}

}  // namespace regent::server
