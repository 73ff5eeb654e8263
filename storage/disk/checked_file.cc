#include "storage/disk/checked_file.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "api/contract/status_macros.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"

namespace regent::storage {
namespace {

constexpr std::string_view kChecksumWord = "checksum ";
constexpr uint64_t kCheckedFileBytesMax = 16 << 20;

}  // namespace

absl::Status ReplaceCheckedFile(Files& files, const std::string& folder, const std::string& name,
                                const std::string& lines) {
  const std::string path = folder + "/" + name;
  const std::string beside = path + std::string(layout::kReplacementSuffix);
  REGENT_ASSIGN_OR_RETURN(const bool left_over, files.Exists(beside));
  if (left_over) REGENT_RETURN_IF_ERROR(files.Remove(beside));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(beside, OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(file->WriteAt(0, lines + std::string(kChecksumWord) + ToHex(Crc32c(lines), 8) + "\n"));
  REGENT_RETURN_IF_ERROR(file->SyncData());
  REGENT_RETURN_IF_ERROR(files.Rename(beside, path));
  return files.SyncFolder(folder);
}

absl::StatusOr<std::optional<std::string>> PeekCheckedFile(Files& files, const std::string& folder,
                                                           const std::string& name) {
  const std::string path = folder + "/" + name;
  absl::StatusOr<std::unique_ptr<File>> file = files.Open(path, OpenMode::kExisting);
  if (absl::IsNotFound(file.status())) return std::nullopt;
  if (!file.ok() && !files.Exists(path).value_or(true)) return std::nullopt;  // a part of the path is no folder
  if (!file.ok()) return file.status();
  REGENT_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  std::string bytes(std::min(size, kCheckedFileBytesMax), '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t count, (*file)->ReadAt(0, bytes.data(), bytes.size()));
  bytes.resize(count);
  const std::string_view view = bytes;
  const size_t line = kChecksumWord.size() + 8 + 1;
  if (view.size() >= line && view.ends_with('\n')) {
    const std::string_view lines = view.substr(0, view.size() - line);
    const std::string_view last = view.substr(lines.size());
    if (last.starts_with(kChecksumWord) && last.substr(kChecksumWord.size(), 8) == ToHex(Crc32c(lines), 8)) {
      return std::string(lines);
    }
  }
  return absl::DataLossError(path + " is damaged at offset 0: its checksum does not match");
}

absl::StatusOr<std::optional<std::string>> ReadCheckedFile(Files& files, const std::string& folder,
                                                           const std::string& name) {
  REGENT_ASSIGN_OR_RETURN(std::optional<std::string> lines, PeekCheckedFile(files, folder, name));
  if (!lines.has_value()) return lines;
  // If only the process died, the name of the file may not be durable yet. Callers act on what they read, so sync it.
  REGENT_RETURN_IF_ERROR(files.SyncFolder(folder));
  return lines;
}

}  // namespace regent::storage
