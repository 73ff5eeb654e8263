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
  const size_t unit = text.find_first_not_of("+-.0123456789");
  if (unit == std::string_view::npos || text[unit] != 'd') return ParseDuration(text);
  const std::string number(text.substr(0, unit)), rest(text.substr(unit + 1));
  const std::optional<absl::Duration> hours = ParseGoDuration(number + "h");
  const std::optional<absl::Duration> with_rest = ParseGoDuration(number + "h" + rest);
  return InNanoseconds(hours && with_rest ? std::optional(23 * *hours + *with_rest) : std::nullopt, text);
}

}  // namespace regent::server
