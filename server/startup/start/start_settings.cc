#include "server/startup/start/start_settings.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/printable.h"
#include "server/startup/start/survey.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

void KeepStoredMode(const Surveyed& found, ParsedFlags& flags) {
  Settings& settings = flags.settings;
  if (!found.is_self_healing || flags.given.contains("self-healing") || !settings.join.empty()) return;
  settings.self_healing = true;
  if (flags.given.contains("name") || !found.owner.has_value()) return;
  settings.data_dir = DataDirectory(settings);
  settings.name = found.owner->name;
  flags.given["name"] = {.shown = "the name in " + settings.data_dir, .normal = settings.name};
}

// Earlier versions started with any zone, and a node that exists must not be stopped by one.
absl::Status CheckZone(bool exists, ParsedFlags& flags) {
  Settings& settings = flags.settings;
  if (storage::CheckSetting({storage::MemberSetting(storage::kOwnZoneSettings, 1), settings.zone}).ok())
    return absl::OkStatus();
  const std::string problem = "the zone \"" + Printable(std::exchange(settings.zone, "")) +
                              "\" of --zone or ETCD_ZONE must be a Kubernetes label value: at most 63 letters, digits, "
                              "'-', '_' and '.', with a letter or digit at both ends";
  if (!exists) return absl::InvalidArgumentError(problem);
  flags.dropped.push_back(problem + ". The node starts without it");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<bool> CompleteSettings(storage::Files& files, Machine machine, StartedBy started_by, ParsedFlags& flags,
                                      const NodeMutants& mutants) {
  // Repeating it would remove the members that have joined since.
  if (started_by == StartedBy::kItself && !PLANTED(mutants.restart_repeats_orders))
    flags.settings.force_new_cluster = false;
  const Surveyed found = Survey(files, flags.settings);
  KeepStoredMode(found, flags);
  // A member need not choose between addresses: it learns at which one the others reach it.
  const bool is_member = found.contents == Contents::kMember || found.member_file.value_or(std::nullopt).has_value();
  if (is_member && !machine.address.ok()) machine.address = absl::NotFoundError("no address is chosen");
  REGENT_RETURN_IF_ERROR(SetHealingDefaults(machine, flags));
  REGENT_RETURN_IF_ERROR(CheckZone(is_member || found.contents != Contents::kNothing, flags));
  return is_member;
}

}  // namespace regent::server
