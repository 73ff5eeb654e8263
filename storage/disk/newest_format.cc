#include "storage/disk/newest_format.h"

#include "storage/disk/formats.h"

namespace regent::storage {

uint8_t NewestCommandFormat() { return kCommandFormatNewest; }

}  // namespace regent::storage
