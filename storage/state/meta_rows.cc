#include "storage/state/meta_rows.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/contract/key_range.h"
#include "glog/logging.h"
#include "storage/engine/keys.h"

namespace regent::storage {

std::set<api::AlarmMember> LoadAlarms(const Engine& engine) {
  std::set<api::AlarmMember> alarms;
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(kAlarmRows), Scope::kRange);
  for (row->Seek(kAlarmRows); row->Valid(); row->Next()) {
    const std::string_view rest = row->row().substr(kAlarmRows.size());
    CHECK_EQ(rest.size(), 9u) << "an alarm row has an unknown format";
    alarms.insert({.member_id = ReadBigEndian64(rest), .alarm = static_cast<api::AlarmType>(rest[8])});
  }
  return alarms;
}

ClusterFormat LoadFormat(const Engine& engine) {
  std::string row;
  if (!engine.Get(kFormatRow, &row)) return {};
  std::optional<ClusterFormat> format = ParseFormatRow(row);
  CHECK(format.has_value()) << "the row of the command format is malformed";
  return *std::move(format);
}

}  // namespace regent::storage
