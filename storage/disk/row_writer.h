// Encodes what RowReader decodes. For plain numbers, see api::AppendVarint.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/contract/wire.h"

namespace regent::storage {

// Numbers near zero take one byte, also negative ones (protobuf's sint64).
inline void AppendSigned(std::string& out, int64_t value) {
  api::AppendVarint(out, static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63));
}

// The size, then the bytes.
inline void AppendText(std::string& out, std::string_view text) {
  api::AppendVarint(out, text.size());
  out.append(text);
}

}  // namespace regent::storage
