#include "storage/cluster/cluster_rows.h"

#include <memory>
#include <utility>

#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/disk/row_reader.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

std::string SettingRow(std::string_view name) { return std::string(kSettingRows).append(name); }

// Calls `visit` with the rest of the row and the value of each row that begins with `prefix`.
template <typename Visit>
void VisitClusterRows(const Engine& engine, std::string_view prefix, Visit visit) {
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(prefix), Scope::kRange);
  for (row->Seek(prefix); row->Valid(); row->Next()) visit(row->row().substr(prefix.size()), row->value());
}

}  // namespace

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
  for (const std::string& name : MemberSettings(member)) {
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
