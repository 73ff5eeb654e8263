// Checks a RocksDB checkpoint (a fixed set of the store's files) for corruption, without changing any file.
//
// The check first verifies the MANIFEST and the checksums of whole files, which is fast. Only if these do not prove the
// checkpoint intact, it reads every row, and that result decides. So a changed byte that no row needs does not count as
// damage.
#pragma once

#include <memory>
#include <string>

#include "storage/disk/file_check.h"

namespace regent::storage {

// Returns a check of the checkpoint in `directory`. Its first step opens the checkpoint, and each further step reads
// about a megabyte.
std::unique_ptr<FileCheck> CheckRocksStore(std::string directory);

}  // namespace regent::storage
