#include "server/startup/start/repair_files.h"

#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "storage/disk/stored_mode.h"
#include "storage/engine/rocks_manifest.h"

namespace regent::server {

absl::Status RepairFiles(const NodeStorage& storage) {
  storage::Files& files = *storage.files;
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> mended, storage.folder->Mend());
  for (const std::string& name : mended) LOG(WARNING) << "wrote a damaged file again" << Field("file", name);
  // The store may switch to a new MANIFEST between two reads.
  const auto check = [&] { return storage::CheckManifest(files, storage.folder->store_path()).status(); };
  if (const absl::Status sound = check().ok() ? absl::OkStatus() : check(); !sound.ok())
    return absl::IsNotFound(sound) ? absl::DataLossError(sound.message()) : sound;
  return storage::StoreSelfHealing(files, storage.folder->places().data, true);
}

}  // namespace regent::server
