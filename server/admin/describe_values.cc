// The functions of describe.h that put times, sizes, counts and lists into words.
#include <array>
#include <chrono>
#include <cstdio>
#include <string>

#include "server/admin/describe.h"

namespace regent::server {

std::string DurationText(std::chrono::milliseconds duration) {
  const auto seconds = duration.count() / 1000;
  constexpr int64_t kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour;
  if (seconds < 2 * kMinute) return std::to_string(seconds) + "s";
  if (seconds < 2 * kHour) return std::to_string(seconds / kMinute) + "m";
  if (seconds < 2 * kDay) return std::to_string(seconds / kHour) + "h";
  return std::to_string(seconds / kDay) + "d";
}

std::string StepText(std::chrono::microseconds step) {
  if (step.count() <= 0) return "";
  std::array<char, 32> text{};
  const double milliseconds = static_cast<double>(step.count()) / 1000;
  std::snprintf(text.data(), text.size(), milliseconds < 10 ? "%.1f ms" : "%.0f ms", milliseconds);
  return text.data();
}

std::string BytesText(uint64_t bytes) {
  constexpr std::array<std::string_view, 5> kUnits = {"bytes", "KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024) return std::to_string(bytes) + " " + std::string(kUnits[0]);
  auto number = static_cast<double>(bytes);
  size_t unit = 0;
  for (; number >= 1024 && unit + 1 < kUnits.size(); ++unit) number /= 1024;
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.1f ", number);
  return text.data() + std::string(kUnits[unit]);
}

std::string CountText(uint64_t count) {
  std::string text = std::to_string(count);
  for (size_t at = text.size(); at > 3; at -= 3) text.insert(at - 3, ",");
  return text;
}

std::string ListText(const std::vector<std::string>& names, std::string_view last_word) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) {
    const bool is_last = i + 1 == names.size() && !last_word.empty();
    if (i > 0) text += is_last ? " " + std::string(last_word) + " " : ", ";
    text += names[i];
  }
  return text;
}

}  // namespace regent::server
