// Detects a data disk that is not mounted. An empty data directory may mean that the node has lost its data, or only
// that its disk has not been mounted yet. The setup commands must not treat the second case as a loss, and only
// /etc/fstab can tell the two apart.
#pragma once

#include <string>

namespace regent::server {

// Returns a mount point at or above `directory` that /etc/fstab lists, but at which nothing is mounted. The result is
// empty if there is none.
std::string FindMissingMount(const std::string& directory);

}  // namespace regent::server
