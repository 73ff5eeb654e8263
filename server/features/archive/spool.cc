#include "server/features/archive/spool.h"

#include <algorithm>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/archive/seal.h"

namespace regent::server {
namespace {

uint64_t InBlocks(uint64_t bytes) { return (bytes / 4096 + 1) * 4096; }

storage::ObjectName BeforeLog(uint64_t timeline, uint64_t number) {
  return {.series = {timeline, storage::SeriesKind::kLog, {.number = number}}};
}

}  // namespace

Spool::Spool(storage::Files& files, std::string folder, SpoolLimits limits)
    : files_(files), folder_(std::move(folder)), limits_(limits) {}

void Spool::Load() {
  if (is_loaded_) return;
  const absl::StatusOr<std::vector<std::string>> listed = files_.List(folder_);
  is_loaded_ = listed.ok() || absl::IsNotFound(listed.status());
  if (!listed.ok()) return;
  for (std::string text : *listed) {
    std::ranges::replace(text, '_', '/');
    const std::optional<storage::ObjectName> name = storage::ParseObjectName(text);
    if (!name.has_value()) continue;
    const auto file = files_.Open(PathOf(*name), storage::OpenMode::kExisting);
    bytes_ += sizes_[*name] = InBlocks(file.ok() ? (*file)->Size().value_or(0) : 0);
  }
}

bool Spool::Add(const storage::ObjectName& name, std::string_view object) {
  const uint64_t size = InBlocks(object.size());
  if (!is_loaded_ || sizes_.size() >= limits_.objects_max || bytes_ + size > BytesAllowed()) return false;
  Remove(name);
  bytes_ += sizes_[name] = size;
  const bool is_written = Write(PathOf(name), object).ok();
  if (!is_written) Remove(name);
  return is_written;
}

absl::Status Spool::Write(const std::string& path, std::string_view object) {
  if (sizes_.size() == 1) {
    REGENT_RETURN_IF_ERROR(files_.CreateFolder(folder_));
    REGENT_RETURN_IF_ERROR(files_.SyncFolder(storage::ParentOf(folder_)));
  }
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, files_.Open(path, storage::OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(file->WriteAt(0, object));
  REGENT_RETURN_IF_ERROR(file->SyncData());
  file->DropCache();
  return files_.SyncFolder(folder_);
}

absl::StatusOr<std::string> Spool::Read(const storage::ObjectName& name) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                          files_.Open(PathOf(name), storage::OpenMode::kExisting));
  REGENT_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string object(std::min<uint64_t>(size, storage::kObjectBytesMax), '\0');
  REGENT_RETURN_IF_ERROR(file->ReadAt(0, object.data(), object.size()).status());
  return object;
}

// A file that stays is found again by the next process, and sending it twice does no harm.
void Spool::Remove(const storage::ObjectName& name) {
  const auto found = sizes_.find(name);
  if (found == sizes_.end()) return;
  files_.Remove(PathOf(name)).IgnoreError();
  bytes_ -= found->second;
  sizes_.erase(found);
}

void Spool::Drop(const storage::SeriesId& series) {
  const auto end = sizes_.upper_bound({series, UINT32_MAX, true});
  while (end != sizes_.begin() && std::prev(end)->first.series == series) Remove(std::prev(end)->first);
}

size_t Spool::Trim(bool needs_all) {
  is_closed_ = needs_all;
  const size_t before = sizes_.size();
  const uint64_t allowed = before == 0 ? 0 : BytesAllowed();
  while (bytes_ > allowed) Remove(sizes_.rbegin()->first);
  return before - sizes_.size();
}

void Spool::RemoveAll() {
  Trim(/*needs_all=*/true);
  files_.RemoveEmptyFolder(folder_).IgnoreError();
}

uint64_t Spool::BytesAllowed() {
  if (is_closed_) return 0;
  const absl::StatusOr<uint64_t> free = files_.FreeBytes(storage::ParentOf(folder_));
  if (!free.ok()) return bytes_;
  const uint64_t without = std::min(*free, UINT64_MAX - bytes_) + bytes_;
  return std::min(without / 4, without - std::min(without, limits_.free_bytes_min));
}

std::optional<storage::ObjectName> Spool::First() const {
  return sizes_.empty() ? std::nullopt : std::optional(sizes_.begin()->first);
}

std::optional<storage::ObjectName> Spool::FirstAfter(uint64_t timeline, uint64_t number) const {
  const auto found = sizes_.lower_bound(BeforeLog(timeline, number + 1));
  return found == sizes_.end() || found->first.series.timeline != timeline ? std::nullopt : std::optional(found->first);
}

bool Spool::HasEnd(uint64_t timeline, uint64_t number) const {
  const auto end = sizes_.lower_bound(BeforeLog(timeline, number + 1));
  return end != sizes_.lower_bound(BeforeLog(timeline, number)) && std::prev(end)->first.is_end;
}

std::string Spool::PathOf(const storage::ObjectName& name) const {
  std::string text = name.Text();
  std::ranges::replace(text, '/', '_');
  return folder_ + "/" + text;
}

}  // namespace regent::server
