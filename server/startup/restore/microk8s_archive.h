// Reads the backup of `microk8s dbctl backup`, packed or not: one directory that has the files N.key and N.data for each
// key, numbered from 0.
//
// The backup has neither revisions nor leases. So revisions begin at kMicroK8sRevision, and the keys that kube-apiserver
// writes with a lease get the time to live that they have in MicroK8s.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/key_import.h"

namespace regent::server {

// A cluster reaches it after a thousand years of 30 writes a second.
inline constexpr int64_t kMicroK8sRevision = 1'000'000'000'000;

// The N of "N.key" and "N.data".
std::optional<uint64_t> MicroK8sFileNumber(std::string_view name);

// Adds all keys, and returns the revision of the last one. `directory`: the backup's place in the container (container.h),
// empty or with a final slash. Only the keys are held in memory. DataLoss: files are missing or damaged.
absl::StatusOr<int64_t> ReadMicroK8sArchive(const std::string& container, const std::string& directory,
                                            KeyImport& import, std::vector<std::string>& warnings);

}  // namespace regent::server
