// Gives headers the newest command format, the version of the commands in Raft's log that this program can read.
// Headers do not include formats.h, because each new format number would then rebuild most of the program.
#pragma once

#include <cstdint>

namespace regent::storage {

// Returns kCommandFormatNewest of formats.h.
uint8_t NewestCommandFormat();

}  // namespace regent::storage
