// `regent inspect store`: prints every row of the store in the format of row_json.h, or a summary. Reads all blocks of
// all files and verifies their checksums. So does `regent inspect usage`, which prints the usage instead.
#pragma once

#include "absl/status/status.h"
#include "server/cli/inspect/findings.h"
#include "server/cli/inspect/inspect_arguments.h"
#include "server/cli/output.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

absl::Status InspectStore(const InspectArguments& arguments, storage::Files& files, const storage::DataFolder& folder,
                          Findings& findings, Output& output);

}  // namespace regent::server
