// `regent recover`, which goes to the server or, if that cannot start, to its data directory (server/startup/start/stranded_recovery.h).
#pragma once

#include <string>

#include "server/cli/control_arguments.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

// Returns the exit code. After --yes, it ends when the node serves again, so that the next command finds it.
int RunRecover(const std::string& socket, const storage::DataFolderOptions& directory, const ControlRequest& request);

}  // namespace regent::server
