#include "storage/cluster/cluster_rows.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/key_range.h"
#include "api/contract/limits.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/disk/hex.h"
#include "storage/disk/row_reader.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

constexpr size_t kZoneBytesMax = 63;  // of a Kubernetes label value
constexpr size_t kShownBytesMax = 100;

struct SettingRule {
  std::string_view name;  // ends with a slash if each member has its own value
  bool (*allows)(std::string_view value);
  std::string_view allowed;  // for operators
  bool is_internal = false;  // not for `regent set`
};

bool IsLetterOrDigit(char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

bool IsLabelValue(std::string_view value) {
  const auto fits = [](char c) { return IsLetterOrDigit(c) || c == '-' || c == '_' || c == '.'; };
  return !value.empty() && value.size() <= kZoneBytesMax && std::all_of(value.begin(), value.end(), fits) &&
         IsLetterOrDigit(value.front()) && IsLetterOrDigit(value.back());
}

constexpr std::string_view kLabelValues =
    "a Kubernetes label value: at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends";

constexpr std::array<SettingRule, 11> kSettingRules = {{
    {kVotersSetting,
     [](std::string_view value) { return value == "1" || value == "3" || value == "5" || value == "7"; },
     "1, 3, 5 or 7"},
    {kStandbysSetting,
     [](std::string_view value) {
       return (value.size() == 1 && value[0] >= '0' && value[0] <= '9') || value == "10" || value == "11" ||
              value == "12";
     },
     "a number from 0 to 12"},
    {kHealingSetting, [](std::string_view value) { return value == "on" || value == "off"; }, "on or off"},
    {kDrainedSettings, [](std::string_view value) { return value == "on"; }, "on, or empty to end the drain"},
    {kZoneSettings, IsLabelValue, kLabelValues},
    {kExpectBackupsSetting, [](std::string_view value) { return value == "on" || value == "off"; }, "on or off"},
    {kBackupDirSettings, [](std::string_view value) { return value == "on"; }, "on", true},
    {kOwnZoneSettings, IsLabelValue, kLabelValues, true},
    {kNodeZoneSettings, IsLabelValue, kLabelValues, true},
    {kStrainedSettings, [](std::string_view value) { return value == "on"; }, "on", true},
    {api::kDowngradeSetting, [](std::string_view value) { return value == api::kDowngradeVersion; },
     api::kDowngradeVersion, true},
}};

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
    if (rule.is_internal) continue;
    names.append(names.empty() ? "" : ", ").append(rule.name).append(IsOfMembers(rule) ? "ID" : "");
  }
  return absl::InvalidArgumentError("there is no setting " + ShownText(name) + "; the settings are " + names);
}

std::optional<uint64_t> ParseMemberId(std::string_view text) {
  if (text.empty() || text.size() > 16 || text[0] == '0') return std::nullopt;
  return FromHex(text, text.size());
}

std::string SettingRow(std::string_view name) { return std::string(kSettingRows).append(name); }

// Calls `visit` with the rest of the row and the value of each row that begins with `prefix`.
template <typename Visit>
void VisitClusterRows(const Engine& engine, std::string_view prefix, Visit visit) {
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(prefix), Scope::kRange);
  for (row->Seek(prefix); row->Valid(); row->Next()) visit(row->row().substr(prefix.size()), row->value());
}

}  // namespace

bool IsHealingOn(const SettingMap& settings) {
  const auto found = settings.find(std::string(kHealingSetting));
  return found != settings.end() && found->second == "on";
}

// An operator's word beats that of the node, which beats the label of its Kubernetes node.
std::string ZoneOf(const SettingMap& settings, uint64_t node) {
  for (const std::string_view kind : {kZoneSettings, kOwnZoneSettings, kNodeZoneSettings}) {
    const auto found = settings.find(MemberSetting(kind, node));
    if (found != settings.end()) return found->second;
  }
  return "";
}

std::string MemberSetting(std::string_view kind, uint64_t member) { return std::string(kind) + Hexadecimal(member); }

std::optional<uint64_t> MemberOfSetting(std::string_view name) {
  for (const SettingRule& rule : kSettingRules) {
    if (IsOfMembers(rule) && name.starts_with(rule.name)) return ParseMemberId(name.substr(rule.name.size()));
  }
  return std::nullopt;
}

absl::Status CheckSetting(const api::SettingRequest& setting) {
  if (MayChangeRecord(setting)) return absl::OkStatus();
  const SettingRule* const rule = FindSettingRule(setting.name);
  if (rule == nullptr) return NoSuchSetting(setting.name);
  if (IsOfMembers(*rule) && !MemberOfSetting(setting.name).has_value()) {
    return absl::InvalidArgumentError("the setting " + ShownText(setting.name) + " must name a member: " +
                                      std::string(rule->name) + "ID, with the ID that etcdctl member list prints");
  }
  if (setting.value.empty() || rule->allows(setting.value)) return absl::OkStatus();
  return absl::InvalidArgumentError("the setting " + setting.name + " cannot be " + ShownText(setting.value) +
                                    ": it must be " + std::string(rule->allowed));
}

absl::Status CheckOperatorSetting(const api::SettingRequest& setting) {
  const SettingRule* const rule = FindSettingRule(setting.name);
  return rule == nullptr || rule->is_internal ? NoSuchSetting(setting.name) : CheckSetting(setting);
}

ClusterRows::ClusterRows(const Engine& engine) {
  VisitClusterRows(engine, kSettingRows,
                   [this](std::string_view name, std::string_view value) { settings_.emplace(name, value); });
  VisitClusterRows(engine, kVoterChangeRows, [this](std::string_view index, std::string_view value) {
    std::optional<api::VotersRequest> change = ParseVoterChange(value);
    CHECK(index.size() == 8 && change.has_value()) << "the row of a voter change is malformed";
    voter_changes_.emplace(ReadBigEndian64(index), *std::move(change));
  });
}

void ClusterRows::Set(const api::SettingRequest& setting, Batch& batch) {
  if (setting.value.empty()) {
    batch.Delete(SettingRow(setting.name));
    settings_.erase(setting.name);
  } else {
    batch.Put(SettingRow(setting.name), setting.value);
    settings_.insert_or_assign(setting.name, setting.value);
  }
}

void ClusterRows::RemoveSettingsOf(uint64_t member, Batch& batch) {
  for (const SettingRule& rule : kSettingRules) {
    if (!IsOfMembers(rule)) continue;
    const std::string name = MemberSetting(rule.name, member);
    if (settings_.erase(name) > 0) batch.Delete(SettingRow(name));
  }
}

void ClusterRows::AddVoterChange(uint64_t index, const api::VotersRequest& change, Batch& batch) {
  batch.Put(VoterChangeRow(index), EncodeVoterChange(change));
  voter_changes_.emplace_hint(voter_changes_.end(), index, change);
  if (voter_changes_.size() <= kVoterChangesKept) return;
  batch.Delete(VoterChangeRow(voter_changes_.begin()->first));
  voter_changes_.erase(voter_changes_.begin());
}

std::string VoterChangeRow(uint64_t index) {
  std::string row(kVoterChangeRows);
  AppendBigEndian64(row, index);
  return row;
}

std::string EncodeVoterChange(const api::VotersRequest& change) {
  std::string value;
  AppendBigEndian64(value, static_cast<uint64_t>(change.unix_seconds));
  api::AppendVarint(value, change.ids.size());
  for (const uint64_t id : change.ids) AppendBigEndian64(value, id);
  return value += change.why;
}

std::optional<api::VotersRequest> ParseVoterChange(std::string_view value) {
  if (value.size() < 8) return std::nullopt;
  api::VotersRequest change{.unix_seconds = static_cast<int64_t>(ReadBigEndian64(value))};
  RowReader reader(value.substr(8));
  const uint64_t count = reader.Varint();
  std::string_view rest = reader.rest();
  if (reader.malformed() || count > rest.size() / 8) return std::nullopt;
  for (uint64_t i = 0; i < count; ++i, rest.remove_prefix(8)) change.ids.push_back(ReadBigEndian64(rest));
  change.why = rest;
  return change;
}

}  // namespace regent::storage
