// Imports the backup that `microk8s dbctl backup` writes, for `regent restore`. The backup, packed or not, is one
// directory with two files for each key: N.key holds the key and N.data its value, where N counts from 0.
//
// The backup has neither revisions nor leases. So the imported revisions begin above kMicroK8sRevision, and the keys
// that kube-apiserver writes with a lease get the time to live that they have in MicroK8s.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/key_import.h"

namespace regent::server {

// Higher than any revision that a client can have seen: a cluster needs a thousand years of 30 writes a second to reach
// it.
inline constexpr int64_t kMicroK8sRevision = 1'000'000'000'000;

// Returns the N of a file name "N.key" or "N.data", and nullopt for any other name.
std::optional<uint64_t> MicroK8sFileNumber(std::string_view name);

// Adds all keys to `import`, and returns the revision of the last key. `container` is the path of a directory or an
// archive file (container.h). `directory` is the backup's path within the container: empty, or with a final slash. Only
// the keys are held in memory, not the values. Adds a warning if keys are missing that every Kubernetes cluster has.
// DataLoss: files are missing or damaged.
absl::StatusOr<int64_t> ReadMicroK8sArchive(const std::string& container, const std::string& directory,
                                            KeyImport& import, std::vector<std::string>& warnings);

}  // namespace regent::server
