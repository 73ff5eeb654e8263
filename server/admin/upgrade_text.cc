#include "server/admin/upgrade_text.h"

#include "absl/strings/str_cat.h"
#include "server/admin/describe.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {

std::string UpgradeChoiceName(storage::UpgradeChoice::Kind choice) {
  if (choice == storage::UpgradeChoice::Kind::kHold) return "hold";
  return choice == storage::UpgradeChoice::Kind::kFinish ? "finish" : "wait";
}

std::string UpgradeVersionsText(const UpgradeStatus& upgrade) {
  return absl::StrCat("from ", Printable(upgrade.from_version), " (command format ", int{upgrade.from_format}, ") to ",
                      Printable(upgrade.to_version), " (command format ", int{upgrade.to_format}, ")");
}

std::string RollbackText(const ClusterStatus& status) {
  const UpgradeStatus& upgrade = status.upgrade.value();
  const std::string can = "Nodes can go back to " + Printable(upgrade.from_version);
  if (upgrade.choice == storage::UpgradeChoice::Kind::kHold) return can + " until you run regent set upgrade=finish";
  if (upgrade.ends.has_value()) {
    return can + " until " + TimeText(*upgrade.ends) +
           " (regent set upgrade=hold extends that time, and upgrade=finish ends it)";
  }
  std::vector<std::string> names;
  names.reserve(status.format_held_by.size());
  for (const uint64_t id : status.format_held_by) names.push_back(NameOf(status, id));
  const std::string runs = ListText(names, "and") + (names.size() == 1 ? " runs" : " run") + " the new version";
  if (upgrade.choice == storage::UpgradeChoice::Kind::kFinish) return can + " until " + runs;
  return can + ". The rollback period counts down only when " + runs + ", too";
}

std::vector<std::string> OutdatedNodes(const ClusterStatus& status, uint8_t format) {
  const bool has_format = status.upgrade.has_value() && status.upgrade->from_format >= format;
  std::vector<std::string> names;
  for (const uint64_t id : status.format_held_by) {
    const MemberStatus* const node = FindId(status, id);
    if (!has_format || node == nullptr || Responds(*node)) names.push_back(NameOf(status, id));
  }
  return names;
}

}  // namespace regent::server
