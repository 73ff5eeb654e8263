#include "server/admin/setting_values.h"

#include <chrono>
#include <optional>
#include <string_view>

#include "server/base/config/byte_size.h"
#include "server/base/config/duration.h"

namespace regent::server {
namespace {

bool MayMeanMonths(const std::string& name, std::string_view value) {
  const size_t unit = value.find_first_not_of("+.0123456789");
  return name == "archive-keep" && unit != 0 && unit < value.size() && (value[unit] == 'm' || value[unit] == 'M') &&
         value.substr(unit, 2) != "ms";
}

// In the largest unit that loses nothing, and that is unambiguous for this setting.
std::string StoredDuration(const std::string& name, int64_t seconds) {
  for (const auto& [unit, length] : {std::pair{'d', 24 * 3600}, {'h', 3600}, {'m', 60}}) {
    std::string text = std::to_string(seconds / length) + unit;
    if (seconds % length == 0 && !MayMeanMonths(name, text)) return text;
  }
  return std::to_string(seconds) + "s";
}

std::optional<std::string> WithoutOwnUnits(const std::string& name, std::string_view value) {
  if (name == "archive-interval" || name == "archive-keep") {
    const absl::StatusOr<std::chrono::nanoseconds> duration = ParseOwnDuration(value);
    if (duration.ok() && !MayMeanMonths(name, value))
      return StoredDuration(name, std::chrono::duration_cast<std::chrono::seconds>(*duration).count());
  } else if (name == "archive-rate") {
    if (value.ends_with("/s")) value.remove_suffix(2);
    if (const absl::StatusOr<uint64_t> bytes = ParseByteSize(value); bytes.ok() && *bytes > 0)
      return std::to_string(*bytes);
  }
  return std::nullopt;
}

}  // namespace

absl::Status RefuseAmbiguousUnits(const std::vector<api::SettingRequest>& settings) {
  for (const api::SettingRequest& setting : settings) {
    if (!MayMeanMonths(setting.name, setting.value)) continue;
    return absl::InvalidArgumentError(
        "the unit m is ambiguous in the setting archive-keep: write 90d for three months, or 180s for three minutes");
  }
  return absl::OkStatus();
}

std::string StoredSettingValue(const std::string& name, const std::string& value) {
  const auto is_valid = [&name](const std::string& one) {
    return storage::CheckOperatorSetting({.name = name, .value = one}).ok();
  };
  const std::optional<std::string> converted = WithoutOwnUnits(name, value);
  return !is_valid(value) && converted.has_value() && is_valid(*converted) ? *converted : value;
}

std::vector<std::pair<std::string, std::string>> SettingsInEffect(const storage::ClusterSettings& settings,
                                                                  bool healing) {
  const auto on_or_off = [](bool is_on) { return is_on ? "on" : "off"; };
  const storage::ArchiveSettings& archive = settings.archive;
  std::vector<std::pair<std::string, std::string>> values = {
      {"voters", std::to_string(settings.voters)},
      {"healing", on_or_off(healing)},
      {"event-guard", on_or_off(settings.event_guard.value_or(false))},
      {"expect-backups", on_or_off(settings.expects_backups.value_or(false))},
      {"archive-interval", StoredDuration("archive-interval", archive.interval_seconds)},
      {"archive-keep", StoredDuration("archive-keep", archive.keep_seconds)},
      {"archive-rate", std::to_string(archive.bytes_per_second)},
      {"archive-metered", on_or_off(archive.metered)},
      {"archive-proxy", archive.proxy}};
  if (settings.standbys.has_value()) values.emplace(values.begin() + 1, "standbys", std::to_string(*settings.standbys));
  if (!settings.name.empty()) values.emplace_back("name", settings.name);
  if (!settings.fleet.to.empty()) values.emplace_back("fleet", settings.fleet.to);
  return values;
}

}  // namespace regent::server
