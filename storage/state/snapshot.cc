#include "storage/state/snapshot.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/contract/status_macros.h"
#include "raft/configuration.h"
#include "storage/cluster/configuration_row.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/hex.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/counters.h"

namespace regent::storage {
namespace {

constexpr size_t kNameBytesMax = 255;
constexpr uint64_t kDurableEvery = 2 << 20;  // bytes of a file
constexpr std::string_view kMarkerPrefix = "from-";
constexpr size_t kHexDigits = 16;

std::string MarkerOf(SnapshotSource source) {
  return std::string(kMarkerPrefix) + ToHex(source.member) + "-" + ToHex(source.number);
}

bool IsFileName(const std::string& name) {
  return !name.empty() && name.size() <= kNameBytesMax && name != "." && name != ".." &&
         name.find('/') == std::string::npos && name.find('\0') == std::string::npos;
}

absl::Status CheckList(const std::vector<SnapshotFile>& list) {
  if (list.empty() || list.size() > kSnapshotFilesMax) {
    return absl::InvalidArgumentError("a snapshot with " + std::to_string(list.size()) + " files");
  }
  for (size_t i = 0; i < list.size(); ++i) {
    if (!IsFileName(list[i].name)) return absl::InvalidArgumentError("a snapshot with an invalid file name");
    if (i > 0 && list[i - 1].name >= list[i].name) {
      return absl::InvalidArgumentError("a snapshot whose files are not sorted by name");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<SnapshotFacts> ParseFacts(const std::optional<std::string>& counters_row,
                                         const std::optional<std::string>& configuration_row) {
  if (!counters_row.has_value()) return absl::DataLossError("a snapshot without applied entries");
  const std::optional<Counters> counters = ParseCounters(*counters_row);
  if (!counters.has_value()) return absl::DataLossError("a snapshot with malformed counters");
  if (!configuration_row.has_value()) return absl::DataLossError("a snapshot without a configuration");
  const std::optional<raft::Entry> entry = ParseConfigurationRow(*configuration_row);
  if (!entry.has_value()) return absl::DataLossError("a snapshot with a malformed configuration");
  const std::optional<raft::ConfigurationEntry> configuration = raft::DecodeConfigurationEntry(entry->data);
  if (!configuration.has_value()) return absl::DataLossError("a snapshot with a malformed configuration");
  return SnapshotFacts{.index = {counters->applied_index},
                       .term = {counters->applied_term},
                       .configuration = {.index = entry->index, .configuration = configuration->configuration}};
}

std::optional<std::string> ValueOf(const Engine& engine, std::string_view row) {
  std::string value;
  return engine.Get(row, &value) ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace

absl::StatusOr<SnapshotFacts> ReadSnapshotFacts(const Engine& engine) {
  return ParseFacts(ValueOf(engine, kCountersRow), ValueOf(engine, kConfigurationRow));
}

absl::StatusOr<SnapshotFacts> MakeSnapshot(Engine& engine, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const RowValues rows,
                          engine.Checkpoint(folder, {std::string(kCountersRow), std::string(kConfigurationRow)}));
  return ParseFacts(rows[0], rows[1]);
}

absl::StatusOr<std::vector<SnapshotFile>> ListSnapshotFiles(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  std::vector<SnapshotFile> list;
  for (const std::string& name : names) {
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(folder + "/" + name, OpenMode::kExisting));
    REGENT_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    list.push_back({.name = name, .bytes = bytes});
  }
  return list;
}

absl::Status RemoveFolder(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(folder));
  if (!exists) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  for (const std::string& name : names) REGENT_RETURN_IF_ERROR(files.Remove(folder + "/" + name));
  return files.RemoveEmptyFolder(folder);
}

absl::StatusOr<std::string> ReadSnapshotPiece(Files& files, const std::string& path, uint64_t offset,
                                              size_t bytes_max) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kExisting));
  std::string bytes(bytes_max, '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(offset, bytes.data(), bytes.size()));
  bytes.resize(read);
  return bytes;
}

std::optional<SnapshotSource> FindIncompleteSnapshot(Files& files, const std::string& folder) {
  for (const std::string& name : files.List(folder).value_or(std::vector<std::string>())) {
    if (name.size() != MarkerOf({}).size()) continue;
    const SnapshotSource source{.member = FromHex(name.substr(kMarkerPrefix.size(), kHexDigits)).value_or(0),
                                .number = FromHex(name.substr(name.size() - kHexDigits)).value_or(0)};
    if (name == MarkerOf(source)) return source;
  }
  return std::nullopt;
}

absl::StatusOr<std::unique_ptr<SnapshotWriter>> SnapshotWriter::Begin(Files& files, std::string folder,
                                                                      std::vector<SnapshotFile> list,
                                                                      std::optional<SnapshotSource> source) {
  REGENT_RETURN_IF_ERROR(CheckList(list));
  std::unique_ptr<SnapshotWriter> writer(new SnapshotWriter(files, folder, std::move(list)));
  if (source.has_value()) writer->marker_ = folder + "/" + MarkerOf(*source);
  const bool resumes = source.has_value() && FindIncompleteSnapshot(files, folder) == source;
  if (resumes) {
    REGENT_RETURN_IF_ERROR(writer->Resume());
  } else {
    REGENT_RETURN_IF_ERROR(RemoveFolder(files, folder));
    REGENT_RETURN_IF_ERROR(files.CreateFolder(folder));
  }
  REGENT_ASSIGN_OR_RETURN(uint64_t left, files.FreeBytes(folder));
  for (size_t file = writer->file_; file < writer->list_.size(); ++file) {
    const uint64_t missing = writer->list_[file].bytes - (file == writer->file_ ? writer->offset_ : 0);
    if (missing > left) return absl::ResourceExhaustedError("the disk has too little free space for the snapshot");
    left -= missing;
  }
  // No file that was removed above may return after a crash.
  if (source.has_value()) REGENT_RETURN_IF_ERROR(files.SyncFolder(folder));
  if (source.has_value() && !resumes)
    REGENT_RETURN_IF_ERROR(files.Open(writer->marker_, OpenMode::kCreateNew).status());
  if (writer->open_ == nullptr) REGENT_RETURN_IF_ERROR(writer->OpenNext());
  return writer;
}

// Write syncs a file before it creates the next one, and before it passes a multiple of kDurableEvery.
absl::Status SnapshotWriter::Resume() {
  REGENT_ASSIGN_OR_RETURN(const std::vector<SnapshotFile> found, ListSnapshotFiles(files_, folder_));
  const auto size_of = [&](size_t file) -> std::optional<uint64_t> {
    const auto same = std::ranges::lower_bound(found, list_[file].name, {}, &SnapshotFile::name);
    return same != found.end() && same->name == list_[file].name ? std::optional(same->bytes) : std::nullopt;
  };
  while (file_ + 1 < list_.size() && size_of(file_) == list_[file_].bytes && size_of(file_ + 1).has_value()) ++file_;
  const uint64_t written = std::min(size_of(file_).value_or(0), list_[file_].bytes);
  offset_ = written == 0 ? 0 : (written - 1) / kDurableEvery * kDurableEvery;
  for (size_t file = offset_ == 0 ? file_ : file_ + 1; file < list_.size(); ++file) {
    if (size_of(file).has_value()) REGENT_RETURN_IF_ERROR(files_.Remove(PathOf(file)));
  }
  if (offset_ == 0) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(open_, files_.Open(PathOf(file_), OpenMode::kExisting));
  return open_->Truncate(offset_);
}

absl::Status SnapshotWriter::Write(std::string_view bytes) {
  if (complete() || bytes.size() > list_[file_].bytes - offset_) {
    return absl::InvalidArgumentError("a piece of a snapshot exceeds its file");
  }
  while (!bytes.empty()) {
    const bool is_due = !marker_.empty() && offset_ > 0 && offset_ % kDurableEvery == 0;
    if (is_due) REGENT_RETURN_IF_ERROR(open_->SyncData());
    const std::string_view part = bytes.substr(0, kDurableEvery - offset_ % kDurableEvery);
    REGENT_RETURN_IF_ERROR(open_->WriteAt(offset_, part));
    REGENT_RETURN_IF_ERROR(open_->AwaitWriteback(offset_, part.size()));
    if (list_[file_].bytes > kDurableEvery) open_->DropCache();  // it would push everything else out of the cache
    if (crc_.has_value()) crc_ = ExtendCrc32c(*crc_, part);
    offset_ += part.size();
    bytes.remove_prefix(part.size());
  }
  if (offset_ < list_[file_].bytes) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(open_->SyncData());
  if (crc_.has_value()) written_[list_[file_].name] = *crc_;
  open_ = nullptr;
  ++file_;
  return OpenNext();
}

// Opens the next file that is not empty, and creates the empty ones before it. After the last file, makes the names
// durable.
absl::Status SnapshotWriter::OpenNext() {
  offset_ = 0;
  crc_ = 0;
  for (; file_ < list_.size(); ++file_) {
    REGENT_ASSIGN_OR_RETURN(open_, files_.Open(PathOf(file_), OpenMode::kCreateNew));
    if (list_[file_].bytes > 0) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR(open_->SyncData());
    open_ = nullptr;
  }
  if (!marker_.empty()) REGENT_RETURN_IF_ERROR(files_.Remove(marker_));
  return files_.SyncFolder(folder_);
}

}  // namespace regent::storage
