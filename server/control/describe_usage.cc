#include "server/control/describe_usage.h"

#include <algorithm>
#include <span>
#include <vector>

#include "server/control/describe.h"
#include "server/runtime/printable.h"

namespace regent::server {
namespace {

constexpr size_t kLargestNamed = 3;

std::span<const NamedUsage> LargestOfFullStore(const UsageStatus& usage) {
  if (!usage.is_nearly_full || usage.resources == nullptr) return {};
  return std::span(usage.resources->groups).first(std::min(kLargestNamed, usage.resources->groups.size()));
}

}  // namespace

std::string ResourceLabel(const NamedUsage& resource) {
  return resource.name.empty() ? kOtherKeys : Printable(resource.name);
}

std::string FillText(uint64_t used_bytes, int64_t quota_bytes) {
  if (quota_bytes <= 0) return BytesText(used_bytes);
  const auto quota = static_cast<uint64_t>(quota_bytes);
  return BytesText(used_bytes) + " of " + BytesText(quota) + " (" + std::to_string(100 * used_bytes / quota) +
         "% of the quota)";
}

std::string NearlyFullWarning(const ClusterStatus& status) {
  const UsageStatus& usage = *status.usage;
  bool has_events = false;
  std::vector<std::string> largest;
  for (const NamedUsage& group : LargestOfFullStore(usage)) {
    largest.push_back(ResourceLabel(group) + " " + BytesText(group.amounts.bytes()));
    has_events |= group.name == "events";
  }
  std::string text = "the store uses " + FillText(usage.used_bytes, status.quota_bytes) + ". ";
  if (!largest.empty()) {
    const std::string when = usage.age < std::chrono::minutes(1) ? "" : " " + DurationText(usage.age) + " ago";
    text += "Largest" + when + ": " + ListText(largest, "") + ". ";
  }
  if (has_events && status.healing && !status.event_guard.on)
    text += "To keep the rest free of events, run regent set event-guard=on. ";
  return text + "For details, run regent usage";
}

std::string AmountsJson(const UsageAmounts& amounts, JsonObject object) {
  return object.Number("keys", amounts.keys)
      .Number("live_bytes", amounts.live_bytes)
      .Number("history_bytes", amounts.history_bytes)
      .Number("writes", amounts.writes)
      .Take();
}

std::string UsageStatusJson(const UsageStatus& usage) {
  std::string largest;
  for (const NamedUsage& group : LargestOfFullStore(usage))
    largest += (largest.empty() ? "" : ",") + AmountsJson(group.amounts, JsonObject().Text("name", group.name));
  return JsonObject()
      .Number("used_bytes", usage.used_bytes)
      .Flag("nearly_full", usage.is_nearly_full)
      .Json("largest", "[" + largest + "]")
      .Number("age_seconds", largest.empty() ? 0 : usage.age.count())
      .Take();
}

}  // namespace regent::server
