// The files that `regent restore` reads. They are recognised by their content, not by their names.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

struct gzFile_s;

namespace regent::server {

enum class SourceKind : uint8_t {
  kSnapshot,  // or anything that is none of the others
  kGzippedSnapshot,
  kZippedSnapshot,  // the only file of a zip archive, as k3s and RKE2 save it
  kKine,            // kine_file.h
  kMicroK8s,        // microk8s_archive.h
};
SourceKind KindOfSource(const std::string& path);

// Reads a file from front to back, and decompresses it if it has gzip's format.
class GzipReader {
 public:
  explicit GzipReader(const std::string& path);

  // Returns the number of bytes, which is below the buffer's size only at the end. DataLoss: the file is cut or damaged.
  absl::StatusOr<size_t> Read(std::span<char> buffer);
  bool is_compressed() const;

 private:
  std::unique_ptr<gzFile_s, int (*)(gzFile_s*)> file_;
};

// Unpacks a snapshot into a file without a name, on the disk of `data_dir`, which need not exist yet. DataLoss: the
// archive is cut or damaged, or has no snapshot. ResourceExhausted: the disk has too little space.
absl::StatusOr<std::unique_ptr<storage::File>> UnpackSnapshot(const std::string& path, SourceKind kind,
                                                              storage::Files& files, const std::string& data_dir);

}  // namespace regent::server
