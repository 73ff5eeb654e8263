#include "server/restore/microk8s_archive.h"

#include <archive.h>
#include <archive_entry.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/restore/source_file.h"

namespace regent::server {
namespace {

int64_t TimeToLive(std::string_view key) {
  if (key.starts_with("/registry/events/")) return 3600;
  if (key.starts_with("/registry/masterleases/") || key.starts_with("/registry/peerserverleases/")) return 15;
  return 0;
}

class ArchiveReader {
 public:
  ArchiveReader(const std::string& path, KeyImport& import) : gzip_(path), import_(import) {}

  absl::StatusOr<int64_t> Run() {
    archive_read_support_format_tar(tar_.get());
    if (archive_read_open(tar_.get(), this, nullptr, Fill, nullptr) != ARCHIVE_OK) return TarError();
    archive_entry* entry = nullptr;
    for (int next = 0; (next = archive_read_next_header(tar_.get(), &entry)) != ARCHIVE_EOF;) {
      if (next < ARCHIVE_WARN) return TarError();
      if (archive_entry_filetype(entry) != AE_IFDIR) REGENT_RETURN_IF_ERROR(ReadEntry(entry));
    }
    // gzip's checksum comes after the end of the tar file.
    for (size_t size = 1; size > 0;) {
      REGENT_ASSIGN_OR_RETURN(size, gzip_.Read(buffer_));
    }
    if (!halves_.empty())
      return absl::DataLossError("a file of the key " + std::to_string(halves_.begin()->first) + " is missing");
    if (numbers_.empty() || *numbers_.rbegin() + 1 != numbers_.size()) return absl::DataLossError("keys are missing");
    return revision_;
  }

 private:
  struct Pair {
    std::optional<std::string> key, value;
  };

  // libarchive's own gzip filter ignores the checksum.
  static la_ssize_t Fill(archive* /*tar*/, void* self, const void** bytes) {
    auto& reader = *static_cast<ArchiveReader*>(self);
    const absl::StatusOr<size_t> size = reader.gzip_.Read(reader.buffer_);
    reader.gzip_error_.Update(size.status());
    *bytes = reader.buffer_.data();
    return size.ok() ? static_cast<la_ssize_t>(*size) : -1;
  }

  absl::Status TarError() const {
    const char* const text = archive_error_string(tar_.get());
    return gzip_error_.ok() ? absl::DataLossError(text == nullptr ? "it ends too early" : text) : gzip_error_;
  }

  absl::Status ReadEntry(archive_entry* entry) {
    const char* const name = archive_entry_pathname(entry);
    const std::filesystem::path path(name == nullptr ? "" : name);
    const bool is_key = path.extension() == ".key";
    uint64_t number = 0;
    if (archive_entry_filetype(entry) != AE_IFREG || archive_entry_hardlink(entry) != nullptr ||
        (!is_key && path.extension() != ".data") || !absl::SimpleAtoi(path.stem().string(), &number)) {
      return absl::DataLossError("it contains " + path.string() + " instead of files such as 0.key and 0.data");
    }
    const auto size = static_cast<uint64_t>(archive_entry_size(entry));
    if (size > api::kMaxRequestBytesMax) return absl::DataLossError(path.string() + " is larger than 128 MiB");
    Pair& pair = halves_[number];
    std::optional<std::string>& half = is_key ? pair.key : pair.value;
    if (half.has_value() || numbers_.contains(number))
      return absl::DataLossError("it contains " + path.filename().string() + " twice");
    half.emplace(size, '\0');
    if (archive_read_data(tar_.get(), half->data(), size) != static_cast<la_ssize_t>(size)) return TarError();
    if (!pair.key.has_value() || !pair.value.has_value()) return absl::OkStatus();
    if (!keys_.insert(*pair.key).second)
      return absl::DataLossError("it contains the key of " + path.string() + " twice");
    ++revision_;
    REGENT_RETURN_IF_ERROR(import_.Add({*pair.key, *pair.value, revision_, revision_, TimeToLive(*pair.key)}));
    numbers_.insert(number);
    halves_.erase(number);
    return absl::OkStatus();
  }

  GzipReader gzip_;
  KeyImport& import_;
  std::vector<char> buffer_ = std::vector<char>(1 << 16);
  absl::Status gzip_error_;
  const std::unique_ptr<archive, int (*)(archive*)> tar_{archive_read_new(), archive_read_free};
  std::map<uint64_t, Pair> halves_;  // by number, until both files are read
  std::set<uint64_t> numbers_;       // of the imported keys
  std::set<std::string> keys_;
  int64_t revision_ = kMicroK8sRevision;
};

}  // namespace

absl::StatusOr<int64_t> ReadMicroK8sArchive(const std::string& path, KeyImport& import) {
  return ArchiveReader(path, import).Run();
}

}  // namespace regent::server
