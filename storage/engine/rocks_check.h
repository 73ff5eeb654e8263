// Checks a checkpoint of a store: its MANIFEST and the checksums of its files. If these do not prove it intact, it reads every
// row, so a changed byte that no row needs is no damage. Changes no file.
#pragma once

#include <memory>
#include <string>

#include "storage/disk/file_check.h"

namespace regent::storage {

// The first step opens the checkpoint; each further one reads about a megabyte.
std::unique_ptr<FileCheck> CheckRocksStore(std::string directory);

}  // namespace regent::storage
