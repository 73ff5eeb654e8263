#include "server/features/usage/status_page_charts.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "server/admin/describe.h"

namespace regent::server {
namespace {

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

}  // namespace

std::string ActivitySection(std::span<const ActivitySample> samples) {
  std::string html = "<section id=activity><h2>Last hour</h2>";
  if (samples.empty()) return html + "<p class=none>Nothing is measured yet.</p></section>";
  absl::StrAppend(&html, "<p>Means of ", kActivityInterval.count(),
                  " seconds. Latency and syncs are those of this member.</p><div class=charts>");
  for (const Chart& chart : kCharts) html += ChartFigure(chart, samples);
  return html + "</div></section>";
}

}  // namespace regent::server
