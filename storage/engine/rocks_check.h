// Checks a checkpoint of a store: its MANIFEST, every block of its tables, and every large value. Changes no file.
#pragma once

#include <memory>
#include <string>

#include "storage/disk/file_check.h"

namespace regent::storage {

// The first step opens the checkpoint; each further one reads about a megabyte.
std::unique_ptr<FileCheck> CheckRocksStore(std::string directory);

}  // namespace regent::storage
