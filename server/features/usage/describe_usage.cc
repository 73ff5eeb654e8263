#include "server/features/usage/describe_usage.h"

#include <algorithm>
#include <span>
#include <vector>

#include "server/admin/describe.h"
#include "server/admin/status_html.h"
#include "server/base/runtime/printable.h"
#include "server/features/usage/status_page_charts.h"

namespace regent::server {
namespace {

constexpr size_t kLargestNamed = 3;

std::span<const NamedUsage> LargestOfFullStore(const UsageStatus& usage) {
  if (!usage.is_nearly_full || usage.resources == nullptr) return {};
  return std::span(usage.resources->groups).first(std::min(kLargestNamed, usage.resources->groups.size()));
}

// Names the three largest groups.
StatusWarning NearlyFullWarning(const UsageStatus& usage, const ClusterStatus& status) {
  bool has_events = false;
  std::vector<std::string> largest;
  for (const NamedUsage& group : LargestOfFullStore(usage)) {
    largest.push_back(ResourceLabel(group) + " " + BytesText(group.amounts.bytes()));
    has_events |= group.name == "events";
  }
  std::string text = "The store uses " + FillText(usage.used_bytes, status.quota_bytes);
  if (!largest.empty()) {
    const std::string when = usage.age < std::chrono::minutes(1) ? "" : " " + DurationText(usage.age) + " ago";
    text += ". Largest" + when + ": " + ListText(largest, "");
  }
  std::string advice = "For details, run regent usage";
  if (has_events && status.healing && !status.event_guard.on)
    advice = "To keep the rest free of events, run regent set event-guard=on. " + advice;
  return {.code = "nearly_full", .text = text, .advice = advice, .title = "Nearly full"};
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

// A full bar stands for `scale_bytes`.
std::string UsageBar(const std::string& label, const UsageAmounts& amounts, uint64_t scale_bytes) {
  const auto part = [scale_bytes](const std::string& kind, uint64_t bytes) {
    return "<i class=" + kind + " title=\"" + kind + ": " + BytesText(bytes) +
           "\" style=\"width:" + std::to_string(100 * bytes / scale_bytes) + "%\"></i>";
  };
  const auto counted = [](uint64_t count, const std::string& noun) {
    return CountText(count) + noun + (count == 1 ? "" : "s");
  };
  return "<li><span>" + html::Escape(label) + "</span><b>" + BytesText(amounts.bytes()) + "</b><div class=bar>" +
         part("live", amounts.live_bytes) + part("history", amounts.history_bytes) + "</div><small>" +
         counted(amounts.keys, " key") + ", " + counted(amounts.writes, " write") + "</small></li>";
}

std::string UsageSection(const UsageStatus& usage, const ClusterStatus& status) {
  std::string html = "<section id=usage><h2>Usage</h2><p>" + FillText(usage.used_bytes, status.quota_bytes) + "</p>";
  if (usage.has_failed) return html + "<p class=none>The store cannot be read. The log says why.</p></section>";
  if (usage.resources == nullptr) return html + "<p class=none>The keys are being counted.</p></section>";
  const StoreUsage& resources = *usage.resources;
  const std::string age = usage.age.count() == 0 ? "" : " Counted " + DurationText(usage.age) + " ago.";
  if (resources.groups.empty()) return html + "<p class=none>No keys." + age + "</p></section>";
  const uint64_t scale = std::max(resources.groups[0].amounts.bytes(), resources.rest.bytes());
  html += "<ul>";
  for (const NamedUsage& group : resources.groups) html += UsageBar(ResourceLabel(group), group.amounts, scale);
  if (resources.rest != UsageAmounts()) html += UsageBar("(the rest)", resources.rest, scale);
  return html +
         "</ul><small class=legend><i class=live></i>live <i class=history></i>history</small>"
         "<small>History and writes are those since the last compaction." +
         age + "</small></section>";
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

std::string AmountsJson(const UsageAmounts& amounts, JsonObject object) {
  return object.Number("keys", amounts.keys)
      .Number("live_bytes", amounts.live_bytes)
      .Number("history_bytes", amounts.history_bytes)
      .Number("writes", amounts.writes)
      .Take();
}

StatusSection DescribeUsage(const UsageStatus& usage, const ClusterStatus& status, StatusForm form) {
  StatusSection section{.json_name = "usage", .json = UsageStatusJson(usage)};
  if (usage.is_nearly_full) section.warnings.push_back(NearlyFullWarning(usage, status));
  if (form == StatusForm::kPage) {
    section.html = UsageSection(usage, status);
    section.wide_html = ActivitySection(usage.activity);
  }
  return section;
}

}  // namespace regent::server
