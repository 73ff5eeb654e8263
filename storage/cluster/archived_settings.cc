#include "storage/cluster/archived_settings.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/contract/key_range.h"
#include "storage/cluster/members.h"
#include "storage/cluster/witness_record.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/formats.h"
#include "storage/disk/row_writer.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

constexpr std::array<std::string_view, 7> kArchivedSettings = {kVotersSetting,     kStandbysSetting, kEventGuardSetting,
                                                               "archive-interval", "archive-keep",   "archive-rate",
                                                               "archive-metered"};

std::string MemberLines(const std::vector<api::Member>& members) {
  std::string lines;
  for (const api::Member& member : members) {
    const std::string line = absl::StrJoin(member.peer_urls, ",") + " " + member.name + "\n";
    if (lines.size() + line.size() <= kTextSettingBytesMax) lines += line;
  }
  return lines;
}

}  // namespace

bool IsArchivedSetting(std::string_view name) {
  return name.starts_with(kTextSettings) || std::ranges::contains(kArchivedSettings, name);
}

SettingMap ArchivedSettings(SettingMap rows, const std::vector<api::Member>& members, uint8_t format) {
  if (format < kTextSettingsFormat) return {};
  if (format >= kSafeRestoresFormat) {
    if (const std::optional<WitnessRecord> witness = WitnessIn(rows); witness.has_value() && !witness->to.empty())
      rows[kExpectWitnessSetting] = witness->to;
    if (std::string lines = MemberLines(members); !lines.empty()) rows[kMembersSetting] = std::move(lines);
  }
  std::erase_if(rows, [](const auto& row) { return !IsArchivedSetting(row.first); });
  return rows;
}

SettingMap ReadArchivedSettings(const Rows& rows, uint8_t format) {
  const std::unique_ptr<RowIterator> row = rows.Iterate(api::PrefixEnd(kSettingRows), Scope::kAll);
  SettingMap settings;
  for (row->Seek(kSettingRows); row->Valid(); row->Next())
    settings.emplace(row->row().substr(kSettingRows.size()), row->value());
  return ArchivedSettings(std::move(settings), std::ranges::to<std::vector>(std::views::values(Members(rows).all())),
                          format);
}

std::vector<api::Member> ArchivedMembers(const SettingMap& archived) {
  const auto found = archived.find(kMembersSetting);
  if (found == archived.end()) return {};
  std::vector<api::Member> members;
  for (const absl::string_view line : absl::StrSplit(found->second, '\n', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> fields = absl::StrSplit(line, absl::MaxSplits(' ', 1));
    members.push_back({.name = fields.second, .peer_urls = absl::StrSplit(fields.first, ',')});
  }
  return members;
}

uint32_t ChecksumOfSettings(const SettingMap& rows) {
  std::string bytes;
  for (const auto& [name, value] : rows) {
    AppendText(bytes, name);
    AppendText(bytes, value);
  }
  return bytes.empty() ? 0 : Crc32c(bytes);
}

}  // namespace regent::storage
