#include "storage/state/detached_store.h"

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "storage/cluster/format_row.h"
#include "storage/disk/formats.h"
#include "storage/disk/row_reader.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/compaction.h"
#include "storage/state/import_writer.h"

namespace regent::storage {
namespace {

constexpr std::array<std::string_view, 9> kClusterRows = {kConfigurationRow,  kMemberRows,    kMemberKeyRows,
                                                          kRemovedMemberRows, kAdmissionRows, kSettingRows,
                                                          kVoterChangeRows,   kArchiveRows,   kMoveRows};

void RemoveClusterRows(Engine& engine) {
  Batch batch;
  for (const std::string_view prefix : kClusterRows) {
    const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(prefix), Scope::kRange);
    for (row->Seek(prefix); row->Valid(); row->Next()) batch.Delete(row->row());
  }
  engine.Write(batch);
}

// The leases may have been renewed after the copy was made.
void RemoveLeaseCheckpoints(Engine& engine) {
  constexpr size_t kRowsInBatch = 10'000;
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(kLeaseRows), Scope::kRange);
  for (row->Seek(kLeaseRows); row->Valid();) {
    Batch batch;
    for (size_t rows = 0; rows < kRowsInBatch && row->Valid(); ++rows, row->Next()) {
      RowReader reader(row->value());
      reader.Int64();
      if (!reader.rest().empty())
        batch.Put(row->row(), row->value().substr(0, row->value().size() - reader.rest().size()));
    }
    engine.Write(batch);
  }
}

// A store that has text settings already keeps its format, so that the previous release can still open it.
void WriteRestoredSettings(const Engine& engine, const RestoredState& state, Mvcc& mvcc) {
  for (const auto& [name, value] : state.settings) {
    mvcc.batch().Put(std::string(kSettingRows) + name, value);
    mvcc.Digest(static_cast<uint64_t>(DigestKind::kSetting), name, name.size());
    mvcc.Digest(static_cast<uint64_t>(DigestKind::kSetting), value, value.size());
  }
  std::string row;
  engine.Get(kFormatRow, &row);
  if (!state.settings.empty() && ParseFormatRow(row).value_or(ClusterFormat()).number < kTextSettingsFormat)
    mvcc.batch().Put(kFormatRow, EncodeFormatRow({.number = kCommandFormatNewest, .version = state.version}));
}

}  // namespace

absl::StatusOr<int64_t> DetachStore(Engine& engine, const RestoredState& state) {
  RemoveClusterRows(engine);
  RemoveLeaseCheckpoints(engine);
  ImportWriter writer(engine);
  WriteRestoredSettings(engine, state, writer.mvcc());
  if (const int64_t jump = state.revision - writer.mvcc().revision(); jump > 0)
    REGENT_RETURN_IF_ERROR(RaiseRevision(jump, writer.mvcc()));
  writer.Finish();
  return writer.mvcc().revision();
}

}  // namespace regent::storage
