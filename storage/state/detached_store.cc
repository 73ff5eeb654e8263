#include "storage/state/detached_store.h"

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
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

}  // namespace

absl::StatusOr<int64_t> DetachStore(Engine& engine, int64_t bump_revision) {
  RemoveClusterRows(engine);
  ImportWriter writer(engine);
  if (bump_revision > 0) REGENT_RETURN_IF_ERROR(RaiseRevision(bump_revision, writer.mvcc()));
  writer.Finish();
  return writer.mvcc().revision();
}

}  // namespace regent::storage
