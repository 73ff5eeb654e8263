#include "storage/disk/stored_mode.h"

#include "api/contract/status_macros.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/layout.h"

namespace regent::storage {
namespace {

std::string ModeLine(bool self_healing) { return self_healing ? "self-healing 1\n" : "self-healing 0\n"; }

}  // namespace

absl::StatusOr<bool> ReadSelfHealing(Files& files, const std::string& data_dir) {
  const absl::StatusOr<std::optional<std::string>> line = PeekCheckedFile(files, data_dir, layout::kMode);
  if (absl::IsDataLoss(line.status())) return true;
  REGENT_RETURN_IF_ERROR(line.status());
  if (line->has_value()) return **line != ModeLine(false);
  REGENT_ASSIGN_OR_RETURN(const bool has_key, files.Exists(layout::PeerCertificateFolder(data_dir)));
  return has_key ? files.Exists(layout::In(data_dir, layout::kClient)) : false;
}

absl::Status StoreSelfHealing(Files& files, const std::string& data_dir, bool self_healing) {
  if (self_healing) {
    const absl::StatusOr<std::optional<std::string>> line = PeekCheckedFile(files, data_dir, layout::kMode);
    if (line.ok() && *line == ModeLine(true)) return absl::OkStatus();
  } else {
    REGENT_ASSIGN_OR_RETURN(const bool stored, ReadSelfHealing(files, data_dir));
    if (!stored) return absl::OkStatus();
  }
  return ReplaceCheckedFile(files, data_dir, layout::kMode, ModeLine(self_healing));
}

}  // namespace regent::storage
