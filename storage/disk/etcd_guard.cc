#include "storage/disk/etcd_guard.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/layout.h"

namespace regent::storage {
namespace {

// Regent recognises its own member/snap/db by the beginning of the text, so that must never change.
constexpr std::string_view kTextBegin = "This is a data directory of Regent";
constexpr std::string_view kText =
    R"(This is a data directory of Regent, a server with etcd's API. etcd cannot read it.

If etcd refused to start here, no data is lost:
  * To continue with this data, start Regent with the same --data-dir (and --wal-dir).
  * To run etcd, give it another --data-dir (and --wal-dir). To reuse these directories, empty them first, which deletes
    this data.

Regent has added this file, the directory "proxy", "member/snap/db" and a file *.wal beside its log. They make etcd
refuse to start; without them, etcd would delete the log. Do not remove them. "member/snap/db" holds no data, so a copy
of it is no backup: use "etcdctl snapshot save".
)";
static_assert(kText.starts_with(kTextBegin));
constexpr std::string_view kBoltMagic = "\xed\xda\x0c\xed";  // at offset 16 of etcd's store

absl::StatusOr<bool> HasEtcdLog(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(folder));
  if (!exists) return false;
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  return std::any_of(names.begin(), names.end(), [](const std::string& name) {
    return name.ends_with(layout::kEtcdLogSuffix) && !layout::IsNoteForEtcd(name);
  });
}

bool IsFolder(Files& files, const std::string& path) { return files.List(path).ok(); }

// Returns OK if the name already exists, whatever it is.
absl::Status AddFolder(Files& files, const std::string& parent, std::string_view name) {
  const std::string path = parent + "/" + std::string(name);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (exists) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(files.CreateFolder(path));
  return files.SyncFolder(parent);
}

absl::Status WriteNote(Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(file->WriteAt(0, kText));
  return file->SyncData();
}

// At most as many bytes as kTextBegin has.
absl::StatusOr<std::string> ReadBegin(Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kExisting));
  std::string begin(kTextBegin.size(), '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t size, file->ReadAt(0, begin.data(), begin.size()));
  begin.resize(size);
  return begin;
}

absl::Status AddNote(Files& files, const std::string& folder, std::string_view suffix) {
  const std::string path = folder + "/" + layout::kNoteForEtcd + std::string(suffix);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (exists) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(WriteNote(files, path));
  return files.SyncFolder(folder);
}

absl::Status AddStoreFolder(Files& files, const std::string& data_dir) {
  REGENT_RETURN_IF_ERROR(AddFolder(files, layout::SnapshotFolder(data_dir), layout::kEtcdStore));
  const std::string store = layout::EtcdStore(data_dir);
  return IsFolder(files, store) ? AddNote(files, store, "") : absl::OkStatus();
}

// Replaces the directory, or a damaged note. After a crash, `db` may be missing until the next start; `proxy` protects meanwhile.
absl::Status AddStoreFile(Files& files, const std::string& data_dir) {
  const std::string store = layout::EtcdStore(data_dir);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(store));
  const absl::StatusOr<std::vector<std::string>> names = files.List(store);
  if (exists && !names.ok()) {
    // A real store of etcd stays, and so does a file that root has left unreadable.
    const absl::StatusOr<std::string> begin = ReadBegin(files, store);
    if (!begin.ok() || *begin == kTextBegin || begin->contains(kBoltMagic)) return absl::OkStatus();
  }
  if (names.ok() && !std::ranges::all_of(*names, layout::IsNoteForEtcd))
    return absl::PermissionDeniedError("cannot replace " + store + " by a file: it has files that are not Regent's");
  const std::string replacement = store + std::string(layout::kReplacementSuffix);
  REGENT_ASSIGN_OR_RETURN(const bool was_interrupted, files.Exists(replacement));
  if (was_interrupted) REGENT_RETURN_IF_ERROR(files.Remove(replacement));
  REGENT_RETURN_IF_ERROR(WriteNote(files, replacement));
  if (names.ok()) {
    for (const std::string& name : *names) REGENT_RETURN_IF_ERROR(files.Remove(layout::In(store, name)));
    REGENT_RETURN_IF_ERROR(files.SyncFolder(store));
    REGENT_RETURN_IF_ERROR(files.RemoveEmptyFolder(store));
  }
  REGENT_RETURN_IF_ERROR(files.Rename(replacement, store));
  return files.SyncFolder(layout::SnapshotFolder(data_dir));
}

absl::Status AddStore(Files& files, const DataPlaces& places) {
  DataFolder folder(files, {.data_dir = places.data, .wal_dir = places.wal});
  // Only the identity counts: a member with a damaged store has joined, too. A failed sync must not be ignored.
  if (absl::Status read = folder.Read(); absl::IsInternal(read) || (!read.ok() && !folder.facts().has_value()))
    return read;
  return folder.complete() ? AddStoreFile(files, places.data) : AddStoreFolder(files, places.data);
}

}  // namespace

absl::StatusOr<bool> HoldsEtcdLog(Files& files, const DataPlaces& places) {
  REGENT_ASSIGN_OR_RETURN(const bool inside, HasEtcdLog(files, layout::DefaultLogFolder(places.data)));
  return inside ? true : HasEtcdLog(files, places.wal);
}

absl::StatusOr<bool> HoldsEtcdStore(Files& files, const DataPlaces& places) {
  const std::string store = layout::EtcdStore(places.data);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(store));
  if (!exists || IsFolder(files, store)) return false;
  // A file that cannot be read is not Regent's, which has created its own with this user.
  const absl::StatusOr<std::string> begin = ReadBegin(files, store);
  if (!begin.ok() && !absl::IsPermissionDenied(begin.status())) return begin.status();
  return begin.value_or("") != kTextBegin;
}

absl::StatusOr<std::string> KeepEtcdOut(Files& files, const DataPlaces& places) {
  const std::array<std::function<absl::Status()>, 4> steps = {
      [&] { return AddNote(files, places.wal, layout::kEtcdLogSuffix); },
      [&] { return AddFolder(files, places.data, layout::kProxy); },
      [&] { return AddNote(files, places.data, ""); },
      [&] { return AddStore(files, places); },
  };
  std::string lacking;
  for (const std::function<absl::Status()>& step : steps) {
    absl::Status added = step();
    if (added.ok()) continue;
    if (!absl::IsResourceExhausted(added) && !absl::IsPermissionDenied(added)) return added;
    lacking += (lacking.empty() ? "" : "; ") + std::string(added.message());
  }
  return lacking;
}

}  // namespace regent::storage
