// For headers, which do not include formats.h: a new format number would rebuild most of the program.
#pragma once

#include <cstdint>

namespace regent::storage {

// Returns kCommandFormatNewest.
uint8_t NewestCommandFormat();

}  // namespace regent::storage
