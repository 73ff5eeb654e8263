// Numbers as hexadecimal digits, as used in file names and small files of the data directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace regent::storage {

// Lower case, with leading zeroes.
std::string ToHex(uint64_t number, size_t digits = 16);

// Parses exactly the format that ToHex writes; anything else is nullopt.
std::optional<uint64_t> FromHex(std::string_view text, size_t digits = 16);

// The same for bytes, of two digits each.
std::optional<std::string> BytesFromHex(std::string_view text);

}  // namespace regent::storage
