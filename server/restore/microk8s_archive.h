// Reads the archive of `microk8s dbctl backup`: a tar file, compressed with gzip, with one directory. For each key, it has
// the files N.key and N.data, numbered from 0.
//
// The archive has neither revisions nor leases. So revisions begin at kMicroK8sRevision, and the keys that kube-apiserver
// writes with a lease get its default time to live.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/restore/key_import.h"

namespace regent::server {

// A cluster reaches it after a thousand years of 30 writes a second.
inline constexpr int64_t kMicroK8sRevision = 1'000'000'000'000;

// Adds all keys, and returns the revision of the last one. DataLoss: the file is cut or damaged, or another kind of archive.
absl::StatusOr<int64_t> ReadMicroK8sArchive(const std::string& path, KeyImport& import);

}  // namespace regent::server
