// `regent recover` is the operator's last resort after a cluster has lost its quorum for good: this member continues
// alone, which may lose writes. The command sends its request to the running server. If the server cannot start, the
// command leaves the request in the data directory for the next start (server/startup/start/stranded_recovery.h).
#pragma once

#include <string>

#include "server/cli/control_arguments.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

// `socket` is the server's control socket, `directory` locates its data, and `request` is the parsed command. Returns
// the exit code. With --yes, it waits until the node serves again, so that the operator's next command finds the node.
int RunRecover(const std::string& socket, const storage::DataFolderOptions& directory, const ControlRequest& request);

}  // namespace regent::server
