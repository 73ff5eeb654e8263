#include "server/startup/start/joining_node.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "api/contract/status_macros.h"
#include "server/admin/setting_values.h"
#include "server/base/config/join_address.h"
#include "server/base/runtime/json_log.h"
#include "server/startup/start/cluster_file.h"
#include "server/startup/start/member_file.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {

absl::StatusOr<JoinTarget> ReadJoinTarget(const Settings& settings) {
  REGENT_ASSIGN_OR_RETURN(const std::string text, ReadJoinAddress(settings.join));
  return ParseJoinTarget(text);
}

absl::Status CheckJoinKey(const Settings& settings) {
  if (MakesPeerCertificate(settings)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--join needs the key that a member generates itself: remove --peer-cert-file and --peer-key-file");
}

JoinRequest MakeJoinRequest(const Settings& settings, storage::Files& files) {
  JoinRequest request{.name = settings.name, .zone = settings.zone};
  request.peer_urls = UrlTexts(settings.initial_advertise_peer_urls);
  if (const absl::StatusOr<uint64_t> free = files.FreeBytes(DataDirectory(settings)); free.ok()) {
    request.free_bytes = std::max<uint64_t>(*free, 1);
  }
  return request;
}

absl::Status CheckJoinTarget(const Settings& settings, storage::Files& files) {
  if (settings.join.empty()) return absl::OkStatus();
  for (const char* name :
       {layout::kReturn, layout::kMember}) {  // with one of them (returning.h), the file of --join may be gone
    const absl::StatusOr<bool> exists = files.Exists(layout::In(DataDirectory(settings), name));
    if (!exists.ok()) return absl::OkStatus();  // OpenNodeStorage reports the error
    if (!*exists) continue;
    LOG_IF(INFO, name == std::string_view(layout::kMember))
        << "the data directory has the data of a node already, so --join has no effect";
    return absl::OkStatus();
  }
  if (ReadMemberFile(files, settings).value_or(std::nullopt).has_value()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(CheckJoinKey(settings));
  REGENT_ASSIGN_OR_RETURN(const std::optional<ClusterFile> file, ReadClusterFile(settings.join));
  if (!file.has_value()) return ReadJoinTarget(settings).status();
  // An operator cannot edit a packed file, which regent join has stored in the settings of the service.
  if (!settings.join.starts_with('@')) return absl::OkStatus();
  return RefuseAmbiguousUnits(file->settings);
}

}  // namespace regent::server
