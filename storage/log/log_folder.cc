#include "storage/log/log_folder.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/log/log_hard_state.h"

namespace regent::storage {
namespace {

// Another program may have deleted the file.
absl::Status RemoveIfPresent(Files& files, const std::string& path) {
  const absl::Status removed = files.Remove(path);
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

std::string RenamedSegment(const std::string& path) {
  return path.substr(0, path.rfind('.')) + std::string(layout::kSegmentSuffix);
}

}  // namespace

absl::Status WriteZeroes(File& file, uint64_t from, uint64_t to) {
  static const std::array<char, 256 << 10> zeroes{};
  while (from < to) {
    const uint64_t bytes = std::min<uint64_t>(to - from, zeroes.size());
    REGENT_RETURN_IF_ERROR(file.WriteAt(from, std::string_view(zeroes.data(), bytes)));
    from += bytes;
  }
  return absl::OkStatus();
}

LogFolder::LogFolder(Files& files, std::string directory, const LogOptions& options)
    : files_(files),
      directory_(std::move(directory)),
      segment_bytes_(options.segment_bytes),
      prefill_bytes_(options.prefill_bytes),
      spares_max_(options.spare_segments_max),
      mutant_(options.mutant) {}

std::string LogFolder::PathOf(uint64_t sequence) const {
  return directory_ + "/" + ToHex(sequence) +
         std::string(formerly_named_.contains(sequence) ? layout::kFormerSegmentSuffix : layout::kSegmentSuffix);
}

absl::StatusOr<LogFolderContent> LogFolder::List() {
  LogFolderContent content;
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(directory_));
  for (const std::string& name : names) {
    const std::string_view view = name;
    const bool has_former_suffix = view.ends_with(layout::kFormerSegmentSuffix);
    // A cleaner that meets the renaming creates an empty file under the former name.
    if (layout::IsSegment(view) && !(has_former_suffix && std::ranges::binary_search(names, RenamedSegment(name)))) {
      if (const auto sequence = FromHex(view.substr(0, view.rfind('.'))); sequence) {
        content.segments.push_back(*sequence);
        if (has_former_suffix) formerly_named_.insert(*sequence);
        continue;
      }
    }
    if (view.starts_with(layout::kSparePrefix)) {
      if (const auto number = FromHex(view.substr(layout::kSparePrefix.size())); number) {
        REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                                files_.Open(directory_ + "/" + name, OpenMode::kExisting));
        REGENT_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
        spares_.push_back({.name = name, .bytes = bytes});
        next_spare_number_ = std::max(next_spare_number_, *number + 1);
        continue;
      }
    }
    if (HardStateFiles::IsName(name) || name == layout::kLock || layout::IsNoteForEtcd(name) ||
        layout::IsMovedAside(name))
      continue;
    content.others.push_back(name);
  }
  std::sort(content.segments.begin(), content.segments.end());
  return content;
}

absl::StatusOr<std::unique_ptr<File>> LogFolder::OpenSegment(uint64_t sequence) {
  return files_.Open(PathOf(sequence), OpenMode::kExisting);
}

absl::StatusOr<Segment> LogFolder::CreateSegment(SegmentHeader header) {
  std::string name;
  REGENT_ASSIGN_OR_RETURN(std::unique_ptr<File> file, TakeSpareOrCreate(&name, &header.recycled));
  if (const absl::Status status = WriteHeaderAndName(*file, name, &header); !status.ok()) {
    // The disk is full. Free the space that was taken, so that the caller can repeat the call.
    if (absl::IsResourceExhausted(status)) REGENT_RETURN_IF_ERROR(files_.Remove(directory_ + "/" + name));
    return status;
  }
  REGENT_ASSIGN_OR_RETURN(file, OpenSegment(header.sequence));
  return Segment{.header = header, .file = std::move(file)};
}

absl::StatusOr<std::unique_ptr<File>> LogFolder::TakeSpareOrCreate(std::string* name, bool* recycled) {
  filling_.reset();
  while (!spares_.empty()) {
    *name = spares_.front().name;
    *recycled = spares_.front().recycled;
    spares_.erase(spares_.begin());
    absl::StatusOr<std::unique_ptr<File>> file = files_.Open(directory_ + "/" + *name, OpenMode::kExisting);
    if (!absl::IsNotFound(file.status())) return file;
  }
  *name = NewSpareName();
  *recycled = false;
  return files_.Open(directory_ + "/" + *name, OpenMode::kCreateNew);
}

absl::Status LogFolder::WriteHeaderAndName(File& file, const std::string& name, SegmentHeader* header) {
  REGENT_RETURN_IF_ERROR(file.WriteAt(0, EncodeSegmentHeader(header)));
  REGENT_RETURN_IF_ERROR(file.SyncData());
  REGENT_RETURN_IF_ERROR(files_.Rename(directory_ + "/" + name, PathOf(header->sequence)));
  if (PLANTED(mutant_ == LogMutant::kRollWithoutFolderSync)) return absl::OkStatus();
  return Sync();
}

absl::StatusOr<std::unique_ptr<File>> LogFolder::Rename(uint64_t sequence) {
  if (!formerly_named_.contains(sequence)) return nullptr;
  REGENT_RETURN_IF_ERROR(files_.Rename(PathOf(sequence), RenamedSegment(PathOf(sequence))));
  formerly_named_.erase(sequence);
  return OpenSegment(sequence);
}

absl::Status LogFolder::Retire(uint64_t sequence, std::unique_ptr<File> file) {
  REGENT_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
  const bool is_present = file->IsAt(PathOf(sequence));
  file.reset();
  if (!formerly_named_.contains(sequence)) {  // without its twin, a cleaner's empty file would count as a segment
    const std::string former = directory_ + "/" + ToHex(sequence) + std::string(layout::kFormerSegmentSuffix);
    REGENT_RETURN_IF_ERROR(RemoveIfPresent(files_, former));
  }
  if (is_present && spares_.size() < spares_max_ && bytes <= segment_bytes_) {
    filling_.reset();
    const std::string name = NewSpareName();
    REGENT_RETURN_IF_ERROR(files_.Rename(PathOf(sequence), directory_ + "/" + name));
    spares_.push_back({.name = name, .bytes = bytes});
  } else {
    REGENT_RETURN_IF_ERROR(RemoveIfPresent(files_, PathOf(sequence)));
  }
  formerly_named_.erase(sequence);
  return Sync();
}

absl::StatusOr<bool> LogFolder::PrepareSpare() {
  if (spares_.empty()) {
    if (spares_max_ == 0 || prefill_bytes_ == 0) return false;
    const std::string name = NewSpareName();
    REGENT_ASSIGN_OR_RETURN(filling_, files_.Open(directory_ + "/" + name, OpenMode::kCreateNew));
    spares_.push_back({.name = name, .recycled = false});
  }
  Spare& spare = spares_.back();
  const uint64_t wanted = std::min(segment_bytes_, kSegmentHeaderBytes + prefill_bytes_);
  if (filling_ == nullptr || spare.bytes >= wanted) return false;
  const uint64_t end = std::min(wanted, spare.bytes + kFillStepBytes);
  REGENT_RETURN_IF_ERROR(WriteZeroes(*filling_, spare.bytes, end));
  REGENT_RETURN_IF_ERROR(filling_->SyncData());
  spare.bytes = end;
  return end < wanted;
}

absl::Status LogFolder::DropSpares() {
  filling_.reset();
  for (; !spares_.empty(); spares_.pop_back())
    REGENT_RETURN_IF_ERROR(RemoveIfPresent(files_, directory_ + "/" + spares_.back().name));
  return absl::OkStatus();
}

uint64_t LogFolder::spare_bytes() const {
  uint64_t bytes = 0;
  for (const Spare& spare : spares_) bytes += spare.bytes;
  return bytes;
}

std::string LogFolder::NewSpareName() { return std::string(layout::kSparePrefix) + ToHex(next_spare_number_++); }

}  // namespace regent::storage
