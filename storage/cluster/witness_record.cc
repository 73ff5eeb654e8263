#include "storage/cluster/witness_record.h"

#include "api/contract/limits.h"
#include "storage/disk/formats.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::storage {

std::string EncodeWitnessRecord(const WitnessRecord& record) {
  std::string value(1, kWitnessRecordFormat);
  api::AppendVarint(value, record.id);
  AppendText(value, record.to);
  AppendText(value, record.access);
  return value;
}

std::optional<WitnessRecord> ParseWitnessRecord(std::string_view value) {
  RowReader reader(value);
  if (reader.Byte() != kWitnessRecordFormat) return std::nullopt;
  WitnessRecord record{static_cast<uint32_t>(reader.Varint()), std::string(reader.Text()), std::string(reader.Text())};
  return record.id != 0 && EncodeWitnessRecord(record) == value ? std::optional(record) : std::nullopt;
}

std::optional<WitnessRecord> WitnessIn(const SettingMap& settings) {
  const auto found = settings.find(api::kWitnessSetting);
  return found == settings.end() ? std::nullopt : ParseWitnessRecord(found->second);
}

}  // namespace regent::storage
