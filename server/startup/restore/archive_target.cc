#include "server/startup/restore/archive_target.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "server/base/runtime/printable.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr int64_t kLastSecond = 253'402'300'799;  // of the year 9999
constexpr std::string_view kDecimalDigits = "0123456789";

std::optional<int64_t> WholeNumber(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// 0: it is no unit.
int64_t SecondsOfUnit(std::string_view unit) {
  constexpr std::array<std::pair<std::string_view, int64_t>, 8> kUnits = {{{"second", 1},
                                                                           {"sec", 1},
                                                                           {"minute", 60},
                                                                           {"min", 60},
                                                                           {"hour", 3600},
                                                                           {"hr", 3600},
                                                                           {"day", 86400},
                                                                           {"week", 604800}}};
  for (const auto& [name, seconds] : kUnits) {
    if (unit == name.substr(0, 1) || unit == name || unit == std::string(name) + "s") return seconds;
  }
  return 0;
}

std::optional<int64_t> SecondsAgo(std::string_view text) {
  const auto take = [&text](std::string_view letters) {
    const std::string_view taken = text.substr(0, text.find_first_not_of(letters));
    text.remove_prefix(std::min(text.find_first_not_of(' ', taken.size()), text.size()));
    return taken;
  };
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.ends_with(" ago")) text.remove_suffix(4);
  int64_t seconds = 0;
  do {
    const std::optional<int64_t> count = WholeNumber(take(kDecimalDigits));
    const int64_t unit = SecondsOfUnit(take("abcdefghijklmnopqrstuvwxyz"));
    if (!count.has_value() || unit == 0 || *count > kLastSecond || seconds > kLastSecond) return std::nullopt;
    seconds += *count * unit;
  } while (!text.empty());
  return seconds;
}

std::optional<int64_t> SecondOfDate(std::string text) {
  constexpr size_t kDateBytes = 10;
  if (text.size() <= kDateBytes || text.contains('\0')) return std::nullopt;
  if (text[kDateBytes] == 't') text[kDateBytes] = ' ';
  if (text.ends_with("utc") || text.ends_with("gmt")) text = text.substr(0, text.size() - 3) + "z";
  for (const char* format : {"%E4Y-%m-%d %H:%M:%E*S %Ez", "%E4Y-%m-%d %H:%M %Ez"}) {
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr)) return absl::ToUnixSeconds(time);
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<int64_t> ParsePointInTime(std::string_view text, int64_t now) {
  const std::string plain = absl::AsciiStrToLower(absl::StripAsciiWhitespace(std::string(text)));
  std::optional<int64_t> second = plain.starts_with('@') ? WholeNumber(plain.substr(1)) : SecondOfDate(plain);
  if (const std::optional<int64_t> ago = SecondsAgo(plain); ago.has_value()) second = now - *ago;
  if (second.has_value() && *second > 0 && *second <= kLastSecond) return *second;
  return absl::InvalidArgumentError(
      "\"" + Printable(std::string(text)) +
      (SecondOfDate(plain + "z").has_value() ? "\" has no time zone" : "\" is not a valid time") +
      ": write it like 2026-01-02T03:04:05Z, \"2026-01-02 04:04 +01:00\", \"10m ago\" or @1767323045");
}

bool IsTargetOption(std::string_view name) { return name == "time" || name == "revision" || name == "timeline"; }

absl::Status SetTargetOption(std::string_view name, std::string_view value, int64_t now,
                             storage::RestoreTarget& target) {
  const auto refuse = [&](const char* why) {
    return absl::InvalidArgumentError("--" + std::string(name) + ": \"" + Printable(std::string(value)) + "\" " + why);
  };
  if (name == "timeline") {
    target.timeline = storage::FromHex(absl::AsciiStrToLower(std::string(value))).value_or(0);
    if (target.timeline == 0) return refuse("is not an ID of 16 hexadecimal digits, as regent archive list shows them");
  } else if (name == "revision") {
    target.revision = WholeNumber(value);
    if (target.revision.value_or(0) <= 0) return refuse("is not a positive number");
  } else {
    const absl::StatusOr<int64_t> time = ParsePointInTime(value, now);
    if (!time.ok()) return absl::InvalidArgumentError("--time: " + std::string(time.status().message()));
    target.time = *time;
  }
  if (target.time.has_value() && target.revision.has_value())
    return absl::InvalidArgumentError("give either --time or --revision");
  return absl::OkStatus();
}

}  // namespace regent::server
