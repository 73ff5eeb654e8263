#include "storage/disk/etcd_guard.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/disk/layout.h"

namespace regent::storage {
namespace {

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

absl::Status AddNote(Files& files, const std::string& folder, std::string_view suffix) {
  const std::string path = folder + "/" + layout::kNoteForEtcd + std::string(suffix);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (exists) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(file->WriteAt(0, kText));
  REGENT_RETURN_IF_ERROR(file->SyncData());
  return files.SyncFolder(folder);
}

}  // namespace

absl::StatusOr<bool> HoldsEtcdLog(Files& files, const DataPlaces& places) {
  REGENT_ASSIGN_OR_RETURN(const bool inside, HasEtcdLog(files, layout::DefaultLogFolder(places.data)));
  return inside ? true : HasEtcdLog(files, places.wal);
}

absl::StatusOr<bool> HoldsEtcdStore(Files& files, const DataPlaces& places) {
  const std::string store = layout::EtcdStore(places.data);
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(store));
  return exists && !IsFolder(files, store);
}

absl::StatusOr<std::string> KeepEtcdOut(Files& files, const DataPlaces& places) {
  const std::string store = layout::EtcdStore(places.data);
  const std::array<std::function<absl::Status()>, 5> steps = {
      [&] { return AddNote(files, places.wal, layout::kEtcdLogSuffix); },
      [&] { return AddFolder(files, places.data, layout::kProxy); },
      [&] { return AddNote(files, places.data, ""); },
      [&] { return AddFolder(files, layout::SnapshotFolder(places.data), layout::kEtcdStore); },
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
