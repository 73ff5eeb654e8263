#include "storage/archive/series_writer.h"

#include <algorithm>
#include <utility>

#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/archive/seal.h"
#include "storage/cluster/archived_settings.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/cluster/format_row.h"
#include "storage/mvcc/compaction.h"
#include "storage/mvcc/versions.h"
#include "storage/state/auth_rows.h"

namespace regent::storage {
namespace {

template <typename Value>
Value WellFormed(std::optional<Value> parsed) {
  if (!parsed.has_value()) LOG(FATAL) << "a row of the store is malformed";
  return *std::move(parsed);
}

StoredAuth ReadAuthRow(const Rows& rows) {
  std::string value;
  return rows.Get(kAuthRow, &value) ? WellFormed(ParseAuthRow(value)) : StoredAuth();
}

SettingMap SettingsToArchive(const Rows& rows) {
  std::string value;
  const ClusterFormat format = rows.Get(kFormatRow, &value) ? WellFormed(ParseFormatRow(value)) : ClusterFormat();
  return ReadArchivedSettings(rows, format.number);
}

template <typename Record>
void AppendNamedRows(const Rows& rows, std::string_view prefix, std::string& records) {
  const std::unique_ptr<RowIterator> row = rows.Iterate(api::PrefixEnd(prefix), Scope::kAll);
  for (row->Seek(prefix); row->Valid(); row->Next())
    AppendRecord(records, Record{row->row().substr(prefix.size()), row->value()});
}

}  // namespace

FrozenStore FrozenStore::Of(std::shared_ptr<const Rows> rows) {
  std::string value;
  const Position kept =
      (rows->Get(kPurgeRow, &value) ? WellFormed(ParsePurgeProgress(value)) : PurgeProgress()).versions;
  const Counters counters = rows->Get(kCountersRow, &value) ? DecodeCounters(value) : Counters();
  return {.rows = std::move(rows), .first = Before(kept).revision, .last = counters.revision};
}

std::optional<SeriesWriter> SeriesWriter::Open(const std::vector<FrozenStore>& stores, uint64_t timeline,
                                               SeriesKind kind, uint64_t number, size_t part_bytes) {
  SeriesWriter writer;
  for (const FrozenStore& store : stores) {
    std::optional<RestorePointRow> restore_point = LoadRestorePoint(*store.rows, number);
    if (!restore_point.has_value()) continue;
    writer.restore_point_ = *std::move(restore_point);
    writer.at_restore_point_ = store.rows;
    break;
  }
  if (writer.at_restore_point_ == nullptr) return std::nullopt;
  if (kind == SeriesKind::kBase) {
    const StoredAuth auth = ReadAuthRow(*writer.at_restore_point_);
    const uint32_t settings = ChecksumOfSettings(SettingsToArchive(*writer.at_restore_point_));
    if (UsersAndSettingsVersion({.enabled = auth.enabled, .revision = auth.revision}, settings) !=
        writer.restore_point_.users)
      return std::nullopt;
  }
  writer.id_ = {timeline, kind, writer.restore_point_.restore_point};
  writer.part_bytes_ = part_bytes;
  int64_t reached = kind == SeriesKind::kBase ? writer.id_.restore_point.revision : writer.restore_point_.from;
  writer.next_row_ = kind == SeriesKind::kBase ? std::string(1, kVersionRows) : EventRow({reached + 1, 0});
  for (const FrozenStore& store : stores) {
    if (!store.Has(reached)) continue;
    writer.stores_.push_back(store);
    reached = store.last;
    if (reached >= writer.id_.restore_point.revision) return writer;
  }
  return std::nullopt;
}

SeriesWriter::Part SeriesWriter::Next() {
  change_bytes_ = 0;
  leases_.clear();
  records_.reserve(part_bytes_ + part_bytes_ / 8);
  bool is_end = false;
  if (id_.kind == SeriesKind::kLog) {
    is_end = std::ranges::none_of(stores_, [this](const FrozenStore& store) { return AddEvents(store); });
    if (is_end) {
      for (const TimeNote& note : restore_point_.notes) AppendRecord(records_, note);
      if (restore_point_.users_changed) AddUsers();
    }
  } else {
    AddKeys();
    is_end = records_.empty();
    if (is_end) {
      AddUsers();
      AppendRecord(records_ += first_keys_, totals_);
    }
  }
  return {{id_, next_part_++, is_end}, std::exchange(records_, {})};
}

bool SeriesWriter::AddEvents(const FrozenStore& store) {
  const std::string end = EventRow({std::min(store.last, id_.restore_point.revision) + 1, 0});
  if (next_row_ >= end) return false;
  const std::unique_ptr<RowIterator> row = store.rows->Iterate(end, Scope::kAll);
  std::string rest;
  for (row->Seek(next_row_); row->Valid(); row->Next()) {
    const Position position = PositionOfEventRow(row->row());
    const EventRecord event = DecodeEventRecord(position, row->value());
    rest.clear();
    CHECK(event.kind == EventKind::kDelete || store.rows->Get(VersionRow(event.key, position), &rest))
        << "the version of event " << position.revision << "/" << position.sub << " is missing";
    if (AddChange({position, event.key, rest}, *store.rows)) {
      next_row_ = EventRow({position.revision, position.sub + 1});
      return true;
    }
  }
  next_row_ = end;
  return false;
}

void SeriesWriter::AddKeys() {
  const std::string end(1, kVersionRows + 1);
  if (next_row_ == end) return;
  const Rows& rows = *stores_.front().rows;
  VersionCursor cursor(rows.Iterate(end, Scope::kAll), next_row_, Through(id_.restore_point.revision));
  while (cursor.Next()) {
    if (!cursor.live()) continue;
    if (records_.empty()) AppendRecord(first_keys_, FirstKeyRecord{cursor.key().substr(0, kFirstKeyBytes)});
    if (AddChange({cursor.position(), cursor.key(), cursor.rest()}, rows)) {
      next_row_ = AfterKeyPrefix(KeyPrefix(cursor.key()));
      return;
    }
  }
  next_row_ = end;
}

bool SeriesWriter::AddChange(const ChangeRecord& change, const Rows& rows) {
  const size_t begin = records_.size();
  AppendRecord(records_, change);
  change_bytes_ += records_.size() - begin;
  if (id_.kind == SeriesKind::kBase) {
    ++totals_.keys;
    totals_.sum += ShortHash(std::string_view(records_).substr(begin));
  }
  const api::LeaseId lease = change.rest.empty() ? api::LeaseId() : api::DecodeKeyValueRest(change.rest).value().lease;
  if (std::string ttl; lease.value != 0 && leases_.insert(lease.value).second && rows.Get(LeaseRow(lease), &ttl)) {
    AppendRecord(records_, LeaseRecord{lease.value, WellFormed(ParseLeaseTtl(ttl))});
  }
  return change_bytes_ >= part_bytes_;
}

void SeriesWriter::AddUsers() {
  const StoredAuth auth = ReadAuthRow(*at_restore_point_);
  AppendRecord(records_, AuthRecord{auth.enabled, auth.revision});
  AppendNamedRows<RoleRecord>(*at_restore_point_, kRoleRows, records_);
  AppendNamedRows<UserRecord>(*at_restore_point_, kUserRows, records_);
  for (const auto& [name, value] : SettingsToArchive(*at_restore_point_)) {
    if (name.starts_with(kTextSettings)) {
      AppendRecord(records_, TextSettingRecord{std::string_view(name).substr(kTextSettings.size()), value});
    } else {
      AppendRecord(records_, SettingRecord{name, value});
    }
  }
}

}  // namespace regent::storage
