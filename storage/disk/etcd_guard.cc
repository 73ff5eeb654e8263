#include "storage/disk/etcd_guard.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "api/contract/status_macros.h"

namespace regent::storage {
namespace {

constexpr std::string_view kNote = "this-data-belongs-to-regent-start-regent-not-etcd";
constexpr std::string_view kWalSuffix = ".wal";
constexpr std::string_view kStoreName = "/member/snap/db";
constexpr std::string_view kText =
    R"(This is a data directory of Regent, a server with etcd's API. etcd cannot read it.

If etcd refused to start here, no data is lost:
  * To continue with this data, start Regent with the same --data-dir (and --wal-dir).
  * To run etcd, give it another --data-dir (and --wal-dir). To reuse these directories, empty them first, which deletes
    this data.

Regent has added this file, the directory "proxy", the directory "member/snap/db" and a file *.wal beside its log. They
make etcd refuse to start; without them, etcd would delete the log. Do not remove them.
)";

absl::StatusOr<bool> HasEtcdLog(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(folder));
  if (!exists) return false;
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  return std::any_of(names.begin(), names.end(),
                     [](const std::string& name) { return name.ends_with(kWalSuffix) && !IsNoteForEtcd(name); });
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

absl::Status AddNote(Files& files, const std::string& folder, std::string_view suffix) {
  const std::string path = folder + "/" + std::string(kNote) + std::string(suffix);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (exists) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(file->WriteAt(0, kText));
  REGENT_RETURN_IF_ERROR(file->SyncData());
  return files.SyncFolder(folder);
}

}  // namespace

bool IsNoteForEtcd(std::string_view name) { return name.starts_with(kNote); }

absl::StatusOr<bool> HoldsEtcdLog(Files& files, const DataPlaces& places) {
  REGENT_ASSIGN_OR_RETURN(const bool inside, HasEtcdLog(files, places.data + "/member/wal"));
  return inside ? true : HasEtcdLog(files, places.wal);
}

absl::StatusOr<bool> HoldsEtcdStore(Files& files, const DataPlaces& places) {
  const std::string store = places.data + std::string(kStoreName);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(store));
  return exists && !IsFolder(files, store);
}

absl::StatusOr<std::string> KeepEtcdOut(Files& files, const DataPlaces& places) {
  const std::string store = places.data + std::string(kStoreName);
  const std::array<std::function<absl::Status()>, 5> steps = {
      [&] { return AddNote(files, places.wal, kWalSuffix); },
      [&] { return AddFolder(files, places.data, "proxy"); },
      [&] { return AddNote(files, places.data, ""); },
      [&] { return AddFolder(files, places.data + "/member/snap", "db"); },
      [&] { return IsFolder(files, store) ? AddNote(files, store, "") : absl::OkStatus(); },
  };
  std::string lacking;
  for (const std::function<absl::Status()>& step : steps) {
    const absl::Status added = step();
    if (added.ok()) continue;
    if (!absl::IsResourceExhausted(added) && !absl::IsPermissionDenied(added)) return added;
    lacking += (lacking.empty() ? "" : "; ") + std::string(added.message());
  }
  return lacking;
}

}  // namespace regent::storage
