#include "server/admin/upgrade_text.h"

#include <algorithm>
#include <format>

#include "server/admin/describe.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

std::string UpgradeJson(const UpgradeStatus& upgrade) {
  JsonObject object;
  object.Text("from_version", upgrade.from_version)
      .Number("from_format", int{upgrade.from_format})
      .Text("to_version", upgrade.to_version)
      .Number("to_format", int{upgrade.to_format})
      .Text("setting", UpgradeChoiceName(upgrade.choice));
  if (upgrade.ends.has_value()) object.Number("ends", *upgrade.ends);
  return object.Take();
}

std::vector<StatusWarning> UpgradeWarnings(const ClusterStatus& status) {
  std::vector<StatusWarning> warnings;
  if (status.upgrade->from_format < storage::kPreviousFormat) {
    warnings.push_back({.code = "outdated_format",
                        .text = "The cluster still has the command format " +
                                std::to_string(status.upgrade->from_format) + ", so some features of this release fail",
                        .advice = "When all nodes run " + std::string(storage::kPreviousVersion) +
                                  " or a later release, run regent set upgrade=finish"});
  }
  std::vector<std::string> names;
  for (const uint64_t id : status.format_held_by) {
    const MemberStatus* const node = FindId(status, id);
    if (node == nullptr || Responds(*node)) names.push_back(NameOf(status, id));
  }
  if (status.healing && !names.empty()) {
    warnings.push_back({.code = "incomplete_upgrade",
                        .text = "The upgrade is incomplete",
                        .advice = "upgrade, start or remove " + ListText(names, "and")});
  }
  return warnings;
}

}  // namespace

std::string UpgradeChoiceName(storage::UpgradeChoice::Kind choice) {
  if (choice == storage::UpgradeChoice::Kind::kHold) return "hold";
  return choice == storage::UpgradeChoice::Kind::kFinish ? "finish" : "wait";
}

std::string RollbackText(const ClusterStatus& status) {
  const UpgradeStatus& upgrade = status.upgrade.value();
  const bool is_older = upgrade.from_format < storage::kPreviousFormat;
  const std::string can =
      "Nodes can go back to " + (is_older ? std::string(storage::kPreviousVersion) : Printable(upgrade.from_version));
  if (upgrade.choice == storage::UpgradeChoice::Kind::kHold) return can + " until you run regent set upgrade=finish";
  if (upgrade.ends.has_value()) {
    return can + " until " + TimeText(*upgrade.ends) +
           " (regent set upgrade=hold extends that time, and upgrade=finish ends it)";
  }
  std::vector<std::string> older, silent, conditions;  // a silent node may have been upgraded already
  for (const uint64_t id : status.format_held_by) {
    const MemberStatus* const node = FindId(status, id);
    std::vector<std::string>& names = node == nullptr || Responds(*node) ? older : silent;
    // A repaired node is listed twice for a while.
    if (!std::ranges::contains(names, NameOf(status, id))) names.push_back(NameOf(status, id));
  }
  const auto subject = [](const std::vector<std::string>& names, std::string_view verb) {
    return std::format("{} {}{}", ListText(names, "and"), verb, names.size() == 1 ? "s" : "");
  };
  if (!older.empty()) conditions.push_back(subject(older, "run") + " the new version");
  if (!silent.empty()) conditions.push_back(subject(silent, "respond") + " with the new version");
  const std::string runs = conditions.empty() ? "all nodes run the new version" : ListText(conditions, "and");
  if (upgrade.choice == storage::UpgradeChoice::Kind::kFinish) return can + " until " + runs;
  return can + ". The rollback period counts down only when " + runs + ", too";
}

StatusSection DescribeUpgrade(const ClusterStatus& status) {
  if (!status.upgrade.has_value()) return {};
  const UpgradeStatus& upgrade = *status.upgrade;
  const std::string versions =
      std::format("from {} (command format {}) to {} (command format {})", Printable(upgrade.from_version),
                  upgrade.from_format, Printable(upgrade.to_version), upgrade.to_format);
  return {.title = "Upgrade",
          .state = RollbackText(status),
          .facts = {{"Versions", versions}},
          .brief = versions + ". " + RollbackText(status),
          .warnings = UpgradeWarnings(status),
          .json_name = "upgrade",
          .json = UpgradeJson(upgrade)};
}

}  // namespace regent::server
