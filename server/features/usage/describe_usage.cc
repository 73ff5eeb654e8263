#include "server/features/usage/describe_usage.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/admin/describe.h"
#include "server/admin/status_html.h"
#include "server/base/runtime/printable.h"
#include "server/features/usage/usage_status.h"

namespace regent::server {
namespace {

// ---- status page charts ---------------------------------------------------------------------------------------------

// Draws the charts of the last hour on a member's HTML status page, as inline SVG. The charts contain no text from
// users, so nothing needs escaping.

constexpr size_t kSamplesPerMinute = std::chrono::minutes(1) / kActivityInterval;
constexpr int kChartHeight = 100;

struct Chart {
  const char* title;
  double ActivitySample::*value;
  std::string (*text)(double value);
  bool has_gaps;  // 0 is no measurement
};

std::string ChartRate(double rate) {
  return (rate < 10 ? absl::StrCat(std::round(10 * rate) / 10) : CountText(static_cast<uint64_t>(std::round(rate)))) +
         "/s";
}
std::string ChartTime(double seconds) {
  return seconds > 0 ? StepText(std::chrono::ceil<std::chrono::microseconds>(std::chrono::duration<double>(seconds)))
                     : "–";
}
std::string ChartBytes(double bytes) { return BytesText(static_cast<uint64_t>(bytes)); }

constexpr std::array<Chart, 4> kCharts = {{{"Writes", &ActivitySample::writes_per_second, ChartRate, false},
                                           {"Size", &ActivitySample::used_bytes, ChartBytes, false},
                                           {"Write latency", &ActivitySample::write_seconds, ChartTime, true},
                                           {"Disk sync", &ActivitySample::sync_seconds, ChartTime, true}}};

// Each sample is a step of width 1, and the last one ends at the right edge.
std::string ChartFigure(const Chart& chart, std::span<const ActivitySample> samples) {
  const size_t minutes = (samples.size() + kSamplesPerMinute - 1) / kSamplesPerMinute;
  const size_t width = minutes * kSamplesPerMinute;
  const double peak = std::ranges::max(samples, {}, chart.value).*chart.value;
  size_t x = width - samples.size();
  std::string area = absl::StrCat("M", x, " ", kChartHeight);
  std::string line;
  bool is_drawing = false;
  for (const ActivitySample& sample : samples) {
    const double value = sample.*chart.value;
    const int64_t y = kChartHeight - (peak > 0 ? std::lround(kChartHeight * value / peak) : 0);
    const bool is_known = value > 0 || !chart.has_gaps;
    absl::StrAppend(&area, "V", y, "h1");
    if (is_known) absl::StrAppend(&line, is_drawing ? "V" : absl::StrCat("M", x, " "), y, "h1");
    is_drawing = is_known;
    ++x;
  }
  return absl::StrCat(
      "<figure><figcaption>", chart.title, " <b>", chart.text(samples.back().*chart.value), "</b><small>peak ",
      chart.text(peak), "</small></figcaption><svg aria-hidden=true viewBox=\"0 0 ", width, " ", kChartHeight,
      "\" preserveAspectRatio=none><path class=area d=\"", area, "V", kChartHeight, "z\"></path><path class=line d=\"",
      line, "\"></path></svg><small class=axis><span>", minutes, " min ago</span><span>now</span></small></figure>");
}

// Returns an HTML section with four charts: write rate, store size, write latency and disk sync time. `samples` are in
// order, oldest first, and may be empty. The time axis covers the samples, rounded up to whole minutes.
std::string ActivitySection(std::span<const ActivitySample> samples) {
  std::string html = "<section id=activity><h2>Last hour</h2>";
  if (samples.empty()) return html + "<p class=none>Nothing is measured yet.</p></section>";
  absl::StrAppend(&html, "<p>Means of ", kActivityInterval.count(),
                  " seconds. Latency and syncs are those of this member.</p><div class=charts>");
  for (const Chart& chart : kCharts) html += ChartFigure(chart, samples);
  return html + "</div></section>";
}

// ---- describe usage -------------------------------------------------------------------------------------------------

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
