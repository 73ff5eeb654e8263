#include "storage/cluster/cluster_settings.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>

#include "absl/strings/escaping.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "storage/cluster/witness_record.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::storage {
namespace {

constexpr size_t kShownBytesMax = 100;
constexpr size_t kRateMin = 1000;
constexpr uint8_t kFirstSettingFormat = 2;
constexpr size_t kTextNameBytesMax = 63;
constexpr std::string_view kRevokedMark = "revoked ";
constexpr std::string_view kUnconfirmedMark = "unconfirmed ";
constexpr size_t kSecretBytesMax = 1 << 20;

enum class SettingType : uint8_t {
  kNumber,  // decimal, without leading zeros
  kOddNumber,
  kSwitch,  // on or off
  kMark,    // on
  kLabel,   // a Kubernetes label value
  kDowngrade,
  kDuration,  // a number above 0 with s, m, h or d
  kRate,      // 0, or at least kRateMin
  kProxy,
};

struct SettingValues {
  SettingType type;
  std::string_view text;  // for operators
  size_t max = 0;         // of a number, of seconds, or of the bytes of a text
};

enum class SetBy : uint8_t { kOperators, kMembers };

// A stored value, and the field that receives it.
struct SettingTarget {
  ClusterSettings& cluster;
  uint64_t node_id;
  std::string_view value;

  NodeSettings& node() const { return cluster.nodes[node_id]; }
};

struct SettingRule {
  std::string_view name;  // ends with a slash if each member has its own value
  SettingValues values;
  SetBy set_by;
  uint8_t format;
  void (*decode)(const SettingTarget& to);
};

std::optional<size_t> ParseSettingNumber(std::string_view text) {
  size_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return std::to_string(number) == text ? std::optional(number) : std::nullopt;
}

// 0: malformed.
int64_t ParseSettingSeconds(std::string_view text) {
  for (const auto& [unit, seconds] : {std::pair{'s', 1}, {'m', 60}, {'h', 3600}, {'d', 24 * 3600}}) {
    if (!text.ends_with(unit) || text.size() > 10) continue;
    return static_cast<int64_t>(ParseSettingNumber(text.substr(0, text.size() - 1)).value_or(0)) * seconds;
  }
  return 0;
}

constexpr SettingValues kSwitchValues{SettingType::kSwitch, "on or off"};
constexpr SettingValues kMarkValues{SettingType::kMark, "on"};
constexpr SettingValues kLabelValues{
    SettingType::kLabel,
    "a Kubernetes label value: at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends", 63};

// The text for an unknown name lists the operators' settings in this order.
constexpr std::array<SettingRule, 17> kSettingRules = {{
    {kVotersSetting, SettingValues{SettingType::kOddNumber, "1, 3, 5 or 7", 7}, SetBy::kOperators, kFirstSettingFormat,
     [](const SettingTarget& to) { to.cluster.voters = ParseSettingNumber(to.value).value_or(kVotersDefault); }},
    {kStandbysSetting, SettingValues{SettingType::kNumber, "a number from 0 to 12", 12}, SetBy::kOperators,
     kSparesFormat, [](const SettingTarget& to) { to.cluster.standbys = ParseSettingNumber(to.value); }},
    {kHealingSetting, kSwitchValues, SetBy::kOperators, kFirstSettingFormat,
     [](const SettingTarget& to) { to.cluster.healing = to.value == "on"; }},
    {kDrainedSettings, SettingValues{SettingType::kMark, "on, or empty to end the drain"}, SetBy::kOperators,
     kFirstSettingFormat, [](const SettingTarget& to) { to.node().drained = true; }},
    {kZoneSettings, kLabelValues, SetBy::kOperators, kFirstSettingFormat,
     [](const SettingTarget& to) { to.node().operator_zone = to.value; }},
    {kExpectBackupsSetting, kSwitchValues, SetBy::kOperators, kBackupsFormat,
     [](const SettingTarget& to) { to.cluster.expects_backups = to.value == "on"; }},
    {"archive-interval", SettingValues{SettingType::kDuration, "a time from 1s to 1h, such as 90s or 5m", 3600},
     SetBy::kOperators, kArchiveFormat,
     [](const SettingTarget& to) { to.cluster.archive.interval_seconds = ParseSettingSeconds(to.value); }},
    {"archive-keep",
     SettingValues{SettingType::kDuration, "a time of up to 3650d, such as 36h or 30d", size_t{3650} * 24 * 3600},
     SetBy::kOperators, kArchiveFormat,
     [](const SettingTarget& to) { to.cluster.archive.keep_seconds = ParseSettingSeconds(to.value); }},
    {"archive-rate",
     SettingValues{SettingType::kRate, "bytes a second from 1000 to 10000000000, or 0 for no limit", 10'000'000'000},
     SetBy::kOperators, kArchiveFormat,
     [](const SettingTarget& to) { to.cluster.archive.bytes_per_second = ParseSettingNumber(to.value).value_or(0); }},
    {"archive-metered", kSwitchValues, SetBy::kOperators, kArchiveFormat,
     [](const SettingTarget& to) { to.cluster.archive.metered = to.value == "on"; }},
    {"archive-proxy",
     SettingValues{SettingType::kProxy, "http://HOST:PORT; a proxy with a password belongs in the site file", 300},
     SetBy::kOperators, kArchiveFormat, [](const SettingTarget& to) { to.cluster.archive.proxy = to.value; }},
    {kEventGuardSetting, kSwitchValues, SetBy::kOperators, kEventGuardFormat,
     [](const SettingTarget& to) { to.cluster.event_guard = to.value == "on"; }},
    {kBackupDirSettings, kMarkValues, SetBy::kMembers, kBackupsFormat,
     [](const SettingTarget& to) { to.node().has_backup_dir = true; }},
    {kOwnZoneSettings, kLabelValues, SetBy::kMembers, kFirstSettingFormat,
     [](const SettingTarget& to) { to.node().own_zone = to.value; }},
    {kNodeZoneSettings, kLabelValues, SetBy::kMembers, kFirstSettingFormat,
     [](const SettingTarget& to) { to.node().kubernetes_zone = to.value; }},
    {kStrainedSettings, kMarkValues, SetBy::kMembers, kSparesFormat,
     [](const SettingTarget& to) {
       to.node().strained = true;
       to.node().relieved = to.value == kRelieved;
     }},
    {api::kDowngradeSetting, SettingValues{SettingType::kDowngrade, api::kDowngradeVersion}, SetBy::kMembers,
     kAuthFormat, [](const SettingTarget& to) { to.cluster.is_downgraded = true; }},
}};

bool IsLetterOrDigit(char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

bool IsLabelValue(std::string_view value) {
  const auto fits = [](char c) { return IsLetterOrDigit(c) || c == '-' || c == '_' || c == '.'; };
  return !value.empty() && std::all_of(value.begin(), value.end(), fits) && IsLetterOrDigit(value.front()) &&
         IsLetterOrDigit(value.back());
}

bool IsProxyValue(std::string_view value) {
  constexpr std::string_view kScheme = "http://";
  if (value.ends_with('/')) value.remove_suffix(1);
  const size_t colon = value.rfind(':');
  if (!value.starts_with(kScheme) || colon <= kScheme.size()) return false;
  const size_t port = ParseSettingNumber(value.substr(colon + 1)).value_or(0);
  const auto fits = [](char c) {
    return IsLetterOrDigit(c) || std::string_view("-_.:[]").find(c) != std::string_view::npos;
  };
  return port > 0 && port <= UINT16_MAX && std::ranges::all_of(value.substr(kScheme.size()), fits);
}

bool IsAllowedValue(const SettingValues& values, std::string_view value) {
  switch (values.type) {
    case SettingType::kNumber:
    case SettingType::kOddNumber: {
      const std::optional<size_t> number = ParseSettingNumber(value);
      return number.has_value() && *number <= values.max && (values.type == SettingType::kNumber || *number % 2 == 1);
    }
    case SettingType::kSwitch:
      return value == "on" || value == "off";
    case SettingType::kMark:
      return value == "on";
    case SettingType::kLabel:
      return value.size() <= values.max && IsLabelValue(value);
    case SettingType::kDowngrade:
      return value == api::kDowngradeVersion;
    case SettingType::kDuration:
      return ParseSettingSeconds(value) > 0 && static_cast<size_t>(ParseSettingSeconds(value)) <= values.max;
    case SettingType::kRate: {
      const std::optional<size_t> rate = ParseSettingNumber(value);
      return rate == 0 || (rate >= kRateMin && rate <= values.max);
    }
    case SettingType::kProxy:
      return value.size() <= values.max && IsProxyValue(value);
  }
  return false;
}

bool IsTextSetting(std::string_view name) {
  if (!name.starts_with(kTextSettings) && !name.starts_with(api::kSecretSettings)) return false;
  name.remove_prefix(name.find('/') + 1);
  return name.size() <= kTextNameBytesMax && IsLabelValue(name);
}

void DecodeTextSetting(std::string_view name, std::string_view value, ClusterSettings& settings) {
  if (name == kNameSetting && IsClusterName(value)) settings.name = value;
  if (name == api::kClusterFileSetting) {
    settings.cluster_file = {.hash = BytesFromHex(value.substr(value.find(' ') + 1)).value_or(""),
                             .is_revoked = value.contains(' '),
                             .is_unconfirmed = value.starts_with(kUnconfirmedMark)};
  }
  if (name == kTimelinesSetting) {
    for (const auto word : std::views::split(value, ' '))
      settings.timelines.push_back(FromHex(std::string_view(word)).value_or(0));
  }
  if (name == kExpectArchiveSetting) settings.expects_archive = true;
  if (name == kExpectWitnessSetting) settings.expected_witness = value;
  if (name == kFleetAccessSetting) settings.fleet.access = value;
  if (name != kFleetSetting) return;
  settings.fleet.has_own_access = value.starts_with(kOwnAccessMark);
  settings.fleet.to = value.substr(settings.fleet.has_own_access ? kOwnAccessMark.size() : 0);
}

bool IsOfMembers(const SettingRule& rule) { return rule.name.ends_with('/'); }

std::string ShownText(std::string_view text) {
  const std::string_view shown = text.substr(0, kShownBytesMax);
  return "\"" + absl::CHexEscape({shown.data(), shown.size()}) + (shown.size() < text.size() ? "…\"" : "\"");
}

const SettingRule* FindSettingRule(std::string_view name) {
  for (const SettingRule& rule : kSettingRules) {
    if (IsOfMembers(rule) ? name.starts_with(rule.name) : name == rule.name) return &rule;
  }
  return nullptr;
}

absl::Status NoSuchSetting(std::string_view name) {
  std::string names;
  for (const SettingRule& rule : kSettingRules) {
    if (rule.set_by != SetBy::kOperators) continue;
    names.append(names.empty() ? "" : ", ").append(rule.name).append(IsOfMembers(rule) ? "ID" : "");
  }
  return absl::InvalidArgumentError("there is no setting " + ShownText(name) + "; the settings are " + names);
}

std::optional<uint64_t> ParseMemberId(std::string_view text) {
  if (text.empty() || text.size() > 16 || text[0] == '0') return std::nullopt;
  return FromHex(text, text.size());
}

}  // namespace

const std::string& NodeSettings::zone() const {
  if (!operator_zone.empty()) return operator_zone;
  return own_zone.empty() ? kubernetes_zone : own_zone;
}

NodeSettings ClusterSettings::Of(uint64_t node) const {
  const auto found = nodes.find(node);
  return found == nodes.end() ? NodeSettings() : found->second;
}

ClusterSettings DecodeSettings(const SettingMap& rows) {
  ClusterSettings settings;
  for (const auto& [name, value] : rows) {
    DecodeTextSetting(name, value, settings);
    const SettingRule* const rule = FindSettingRule(name);
    const std::optional<uint64_t> node = MemberOfSetting(name);
    if (rule == nullptr || (IsOfMembers(*rule) && !node.has_value())) continue;
    rule->decode({.cluster = settings, .node_id = node.value_or(0), .value = value});
  }
  return settings;
}

bool IsHealingOn(const SettingMap& rows) {
  const auto found = rows.find(std::string(kHealingSetting));
  return found != rows.end() && found->second == "on";
}

api::SettingRequest ClusterFileSetting(const KnownClusterFile& file) {
  const std::string_view mark = file.is_unconfirmed ? kUnconfirmedMark : file.is_revoked ? kRevokedMark : "";
  return {.name = api::kClusterFileSetting, .value = std::string(mark) + absl::BytesToHexString(file.hash)};
}

api::SettingRequest TimelinesSetting(std::vector<uint64_t> known, uint64_t timeline) {
  constexpr size_t kTimelinesKept = 100;
  std::erase(known, timeline);
  if (known.size() >= kTimelinesKept) known.erase(known.begin());
  std::string value;
  for (const uint64_t one : known) value += ToHex(one) + " ";
  return {.name = kTimelinesSetting, .value = value + ToHex(timeline)};
}

bool IsClusterName(std::string_view text) {
  return text.size() <= kClusterNameBytesMax && IsLabelValue(text) && !text.contains('_');
}

std::string MemberSetting(std::string_view kind, uint64_t member) { return std::string(kind) + Hexadecimal(member); }

std::vector<std::string> MemberSettings(uint64_t member) {
  std::vector<std::string> names;
  for (const SettingRule& rule : kSettingRules) {
    if (IsOfMembers(rule)) names.push_back(MemberSetting(rule.name, member));
  }
  return names;
}

std::optional<uint64_t> MemberOfSetting(std::string_view name) {
  const SettingRule* const rule = FindSettingRule(name);
  return rule != nullptr && IsOfMembers(*rule) ? ParseMemberId(name.substr(rule->name.size())) : std::nullopt;
}

absl::Status CheckSetting(const api::SettingRequest& setting) {
  if (MayChangeRecord(setting)) return absl::OkStatus();
  if (setting.name == api::kWitnessSetting && (setting.value.empty() || ParseWitnessRecord(setting.value).has_value()))
    return absl::OkStatus();
  if (IsTextSetting(setting.name)) {
    if (setting.value.size() <= (setting.name.starts_with(kTextSettings) ? kTextSettingBytesMax : kSecretBytesMax))
      return absl::OkStatus();
    return absl::InvalidArgumentError("the value of the setting " + setting.name + " is too long");
  }
  const SettingRule* const rule = FindSettingRule(setting.name);
  if (rule == nullptr) return NoSuchSetting(setting.name);
  if (IsOfMembers(*rule) && !MemberOfSetting(setting.name).has_value()) {
    return absl::InvalidArgumentError("the setting " + ShownText(setting.name) + " must name a member: " +
                                      std::string(rule->name) + "ID, with the ID that etcdctl member list prints");
  }
  if (setting.value.empty() || IsAllowedValue(rule->values, setting.value)) return absl::OkStatus();
  const bool may_be_secret = rule->values.type == SettingType::kProxy;
  return absl::InvalidArgumentError("the setting " + setting.name + " cannot be " +
                                    (may_be_secret ? "this value" : ShownText(setting.value)) + ": it must be " +
                                    std::string(rule->values.text));
}

absl::Status CheckOperatorSetting(const api::SettingRequest& setting) {
  const SettingRule* const rule = FindSettingRule(setting.name);
  return rule == nullptr || rule->set_by != SetBy::kOperators ? NoSuchSetting(setting.name) : CheckSetting(setting);
}

uint8_t FormatOfSetting(std::string_view name) {
  if (const SettingRule* const rule = FindSettingRule(name)) return rule->format;
  if (IsTextSetting(name)) return kTextSettingsFormat;
  if (name == api::kWitnessSetting) return kWitnessFormat;
  if (name == kFingerprintsRecord) return kFingerprintsFormat;
  if (name == kWriteFenceRecord) return kNamedWritesFormat;
  return IsHealingRecord(name) ? kRepairsFormat : kFirstSettingFormat;
}

}  // namespace regent::storage
