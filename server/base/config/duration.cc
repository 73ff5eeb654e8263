#include "server/base/config/duration.h"

#include <optional>
#include <string>

#include "absl/strings/str_replace.h"
#include "absl/time/time.h"

namespace regent::server {
namespace {

// Abseil reads Go's format, except for the two Unicode signs for "micro".
std::optional<absl::Duration> ParseGoDuration(std::string_view text) {
  absl::Duration duration;
  const std::string plain = absl::StrReplaceAll(std::string(text), {{"\u00b5s", "us"}, {"\u03bcs", "us"}});
  return absl::ParseDuration(plain, &duration) ? std::optional(duration) : std::nullopt;
}

absl::StatusOr<std::chrono::nanoseconds> InNanoseconds(std::optional<absl::Duration> duration, std::string_view text) {
  if (duration.has_value() && absl::AbsDuration(*duration) <= absl::Nanoseconds(INT64_MAX))
    return absl::ToChronoNanoseconds(*duration);
  return absl::InvalidArgumentError("\"" + std::string(text) + "\" is not a duration such as 300ms, 5s or 1h30m");
}

}  // namespace

absl::StatusOr<std::chrono::nanoseconds> ParseDuration(std::string_view text) {
  return InNanoseconds(ParseGoDuration(text), text);
}

absl::StatusOr<std::chrono::nanoseconds> ParseOwnDuration(std::string_view text) {
  // Abseil has no days, so it reads each as an hour, and the other 23 hours are added.
  std::optional<absl::Duration> total = ParseGoDuration(absl::StrReplaceAll(std::string(text), {{"d", "h"}}));
  for (size_t unit = text.find('d'); total && unit != std::string_view::npos; unit = text.find('d', unit + 1)) {
    const size_t number = text.substr(0, unit).find_last_not_of(".0123456789") + 1;
    const std::optional<absl::Duration> hours = ParseGoDuration(std::string(text.substr(number, unit - number)) + "h");
    total = hours ? std::optional(*total + (text.starts_with('-') ? -23 : 23) * *hours) : std::nullopt;
  }
  return InNanoseconds(total, text);
}

}  // namespace regent::server
