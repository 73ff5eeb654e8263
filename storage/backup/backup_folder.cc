#include "storage/backup/backup_folder.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <optional>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::storage {
namespace {

constexpr std::string_view kBackupTitle = "regent backup\n";
constexpr std::string_view kBackupPrefix = "backup-";
constexpr std::string_view kFileWord = "file ";
constexpr size_t kNumberDigits = 6;  // in the names of backups, so that they sort by their number
constexpr size_t kPieceBytes = 1 << 20;

using FactField = std::pair<std::string_view, uint64_t BackupFacts::*>;
constexpr std::array<FactField, 4> kFacts = {{{"cluster ", &BackupFacts::cluster_id},
                                              {"incarnation ", &BackupFacts::incarnation},
                                              {"time ", &BackupFacts::unix_seconds},
                                              {"revision ", &BackupFacts::revision}}};

std::string NameOfBackup(uint64_t number) {
  std::string digits = std::to_string(number);
  if (digits.size() < kNumberDigits) digits.insert(0, kNumberDigits - digits.size(), '0');
  return std::string(kBackupPrefix) + digits;
}

std::optional<uint64_t> NumberOfBackup(std::string_view name) {
  if (!name.starts_with(kBackupPrefix)) return std::nullopt;
  name.remove_prefix(kBackupPrefix.size());
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (error != std::errc() || end != name.data() + name.size()) return std::nullopt;
  return number;
}

std::string StoredName(const StoredFile& file) {
  return file.name + "-" + ToHex(file.bytes) + "-" + ToHex(file.modified) + "-" + ToHex(file.checksum, 8);
}

// Takes "-" and a number with this many digits from the end of the name.
std::optional<uint64_t> TakeNumber(std::string_view& name, size_t digits) {
  if (name.size() <= digits || name[name.size() - digits - 1] != '-') return std::nullopt;
  const std::optional<uint64_t> number = FromHex(name.substr(name.size() - digits), digits);
  name.remove_suffix(digits + 1);
  return number;
}

std::optional<StoredFile> ParseStoredName(std::string_view name) {
  const std::optional<uint64_t> checksum = TakeNumber(name, 8);
  const std::optional<uint64_t> modified = TakeNumber(name, 16);
  const std::optional<uint64_t> bytes = TakeNumber(name, 16);
  if (!checksum || !modified || !bytes || name.empty() || name.find('/') != std::string_view::npos) return std::nullopt;
  return StoredFile{
      .name = std::string(name), .bytes = *bytes, .modified = *modified, .checksum = static_cast<uint32_t>(*checksum)};
}

// Takes a line that begins with `word`, and returns the rest of it.
std::optional<std::string_view> TakeLine(std::string_view& text, std::string_view word) {
  const size_t end = text.find('\n');
  if (end == std::string_view::npos || !text.starts_with(word)) return std::nullopt;
  const std::string_view rest = text.substr(word.size(), end - word.size());
  text.remove_prefix(end + 1);
  return rest;
}

// `text`: what follows the format.
std::optional<Backup> ParseBackup(std::string_view text) {
  Backup backup;
  for (const auto& [word, field] : kFacts) {
    const std::optional<std::string_view> value = TakeLine(text, word);
    const std::optional<uint64_t> number = value ? FromHex(*value) : std::nullopt;
    if (!number) return std::nullopt;
    backup.facts.*field = *number;
  }
  while (!text.empty()) {
    const std::optional<std::string_view> name = TakeLine(text, kFileWord);
    std::optional<StoredFile> file = name ? ParseStoredName(*name) : std::nullopt;
    if (!file) return std::nullopt;
    backup.files.push_back(*std::move(file));
  }
  return backup;
}

}  // namespace

uint64_t Backup::bytes() const {
  uint64_t bytes = 0;
  for (const StoredFile& file : files) bytes += file.bytes;
  return bytes;
}

std::string BackupPath(const std::string& folder, uint64_t number) { return folder + "/" + NameOfBackup(number); }

std::string StoredFilePath(const std::string& folder, const StoredFile& file) {
  return StoredFilesFolder(folder) + "/" + StoredName(file);
}

absl::StatusOr<std::vector<uint64_t>> BackupNumbers(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  std::vector<uint64_t> numbers;
  for (const std::string& name : names) {
    if (const std::optional<uint64_t> number = NumberOfBackup(name)) numbers.push_back(*number);
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

absl::StatusOr<std::vector<StoredFile>> ListStoredFiles(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(StoredFilesFolder(folder)));
  std::vector<StoredFile> stored;
  for (const std::string& name : names) {
    if (std::optional<StoredFile> file = ParseStoredName(name)) stored.push_back(*std::move(file));
  }
  return stored;
}

absl::StatusOr<Backup> ReadBackup(Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines,
                          ReadCheckedFile(files, ParentOf(path), path.substr(path.rfind('/') + 1)));
  if (!lines.has_value()) return absl::NotFoundError("there is no backup " + path);
  std::string_view text = *lines;
  if (!text.starts_with(kBackupTitle)) return absl::DataLossError(path + " is no backup");
  text.remove_prefix(kBackupTitle.size());
  if (!text.starts_with(kBackupFormat)) {
    return absl::FailedPreconditionError(path + " needs a later version of Regent: its format is unknown");
  }
  text.remove_prefix(kBackupFormat.size());
  std::optional<Backup> backup = ParseBackup(text);
  if (!backup.has_value()) return absl::DataLossError(path + " is malformed");
  return *std::move(backup);
}

absl::StatusOr<bool> IsBackupFile(Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kExisting));
  std::string beginning(kBackupTitle.size(), '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(0, beginning.data(), beginning.size()));
  return read == beginning.size() && beginning == kBackupTitle;
}

absl::Status WriteBackupFile(Files& files, const std::string& folder, uint64_t number, const Backup& backup) {
  std::string text(kBackupTitle);
  text += kBackupFormat;
  for (const auto& [word, field] : kFacts) text.append(word).append(ToHex(backup.facts.*field)).append("\n");
  for (const StoredFile& file : backup.files) text.append(kFileWord).append(StoredName(file)).append("\n");
  return ReplaceCheckedFile(files, folder, NameOfBackup(number), text);
}

absl::StatusOr<uint32_t> ReadInPieces(File& file, OnPiece on_piece) {
  std::string buffer(kPieceBytes, '\0');
  uint32_t checksum = 0;
  for (uint64_t offset = 0;;) {
    REGENT_ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, buffer.data(), buffer.size()));
    if (read == 0) return checksum;
    const std::string_view piece(buffer.data(), read);
    checksum = ExtendCrc32c(checksum, piece);
    REGENT_RETURN_IF_ERROR(on_piece(offset, piece));
    offset += read;
  }
}

}  // namespace regent::storage
