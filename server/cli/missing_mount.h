// An empty data directory may be a disk that was wiped, or the mount point of a disk that is late. Only /etc/fstab can tell.
#pragma once

#include <string>

namespace regent::server {

// A mount point at or above `directory` that /etc/fstab lists, and at which nothing is mounted. Empty if there is none.
std::string FindMissingMount(const std::string& directory);

}  // namespace regent::server
