#include "server/cli/setup/setup_init.h"

#include <string>

#include "server/cli/setup/service.h"

namespace regent::server {
namespace {

absl::StatusOr<InitAction> DecideWithoutData(const Surveyed& found, const Settings& settings) {
  if (found.member_file.ok() && !found.member_file->has_value()) return InitAction::kCreate;
  const bool has_peers = !found.member_file.value_or(std::nullopt).value_or(MemberFile()).peers.empty();
  // The creation of a cluster was interrupted before the cluster ran.
  if (!has_peers && found.contents == Contents::kUnfinished) return InitAction::kCreate;
  if (has_peers && settings.join.empty()) return InitAction::kReturn;
  std::string why = "the data of this machine's node is gone: mount its disk, restore a backup, or use regent join";
  if (has_peers) {
    why = std::string(found.is_spare ? "this machine is a spare of a cluster" : "this machine has joined a cluster") +
          ": regent status shows it, and regent token adds another machine";
  }
  return absl::FailedPreconditionError((found.problem.ok() ? why : std::string(found.problem.message())) +
                                       ". To start a new, empty cluster instead, stop the service and delete " +
                                       MemberFilePaths(settings));
}

}  // namespace

bool LacksData(const Surveyed& found) {
  return !found.has_member_folder || found.contents == Contents::kNothing || found.contents == Contents::kUnfinished;
}

absl::StatusOr<InitAction> DecideOnInit(const Surveyed& found, const Settings& settings) {
  if (LacksData(found)) return DecideWithoutData(found, settings);
  if (found.removed_by.has_value()) {
    return absl::FailedPreconditionError(
        "the node of this machine was removed from its cluster. To add it again, use regent join. To start a new "
        "cluster instead, move " +
        layout::MemberFolder(settings.data_dir) + " away first");
  }
  if (settings.join.empty()) return InitAction::kStart;
  return absl::FailedPreconditionError(
      std::string("this machine has joined a cluster already: regent status shows it, and regent token adds another "
                  "machine. To start from a restored backup instead, delete the line with ETCD_JOIN from ") +
      kServiceSettings);
}

}  // namespace regent::server
