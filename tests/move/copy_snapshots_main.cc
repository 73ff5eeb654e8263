// Copies snapshots into one store, for real_copy.py. Each input line is "FILE BATCHES BUG": the copy is interrupted after so many
// batches. Each output line is "REVISION COMPACTED HASH KEYS INVENTED_DELETES", or an error.
#include <atomic>
#include <iomanip>
#include <iostream>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "storage/disk/posix_files.h"
#include "storage/follow/snapshot_copy.h"
#include "storage/mvcc/compaction.h"
#include "storage/mvcc/hash_kv.h"
#include "storage/state/import_writer.h"
#include "tests/support/memory_engine.h"

namespace regent::storage {
namespace {

bool IsInvented(const SourceChange& change) { return change.position.sub >= 1U << 31; }

absl::StatusOr<std::string> CompactAndDescribe(Engine& engine, ImportWriter& writer, int64_t compacted) {
  Mvcc& mvcc = writer.mvcc();
  if (compacted > mvcc.counters().compacted) REGENT_RETURN_IF_ERROR(Compact(compacted, mvcc));
  writer.Finish();
  while (const auto plan = MakePurgePlan(engine, compacted, 1000)) CarryOut(*plan, engine, mvcc.counts());
  const std::string all(1, '\0');
  REGENT_ASSIGN_OR_RETURN(const auto range, mvcc.Range({.key = all, .range_end = all, .count_only = true}, SIZE_MAX));
  REGENT_ASSIGN_OR_RETURN(const auto hash, HashKeyValues(engine, {compacted}, {.at = mvcc.revision()}, {false}));
  return absl::StrCat(mvcc.revision(), " ", compacted, " ", hash.hash, " ", range.count);
}

absl::StatusOr<std::string> CopyFile(Engine& engine, const std::string& path, int batches, const std::string& bug) {
  PosixFiles files;
  REGENT_ASSIGN_OR_RETURN(const auto file, files.Open(path, OpenMode::kExisting));
  REGENT_ASSIGN_OR_RETURN(const auto reader, BoltReader::Open(*file));
  SortedRows scratch(files, path + ".sorted", {.run_bytes = 2000, .free_bytes_min = 0});
  ImportWriter writer(engine);
  int64_t invented = 0;
  const auto apply = [&](SourceRevisions revisions) -> absl::Status {
    if (batches-- == 0) return absl::CancelledError("interrupted");
    invented += std::ranges::count_if(revisions.changes, IsInvented);
    if (bug == "keeps-vanished") std::erase_if(revisions.changes, IsInvented);
    if (bug == "drops-event" && !revisions.changes.empty()) revisions.changes.pop_back();
    REGENT_RETURN_IF_ERROR(ApplySourceRevisions(revisions, writer.mvcc()).status());
    CHECK(absl::IsAborted(ApplySourceRevisions(revisions, writer.mvcc()).status())) << "a batch was applied twice";
    writer.NextTurn();
    return absl::OkStatus();
  };
  REGENT_ASSIGN_OR_RETURN(const CopiedSnapshot copied, CopySnapshot(*reader, {*engine.Freeze(), scratch, 300}, apply));
  REGENT_ASSIGN_OR_RETURN(const std::string text, CompactAndDescribe(engine, writer, copied.compacted));
  return absl::StrCat(text, " ", invented);
}

}  // namespace
}  // namespace regent::storage

int main() {
  regent::storage::MemoryEngine engine(std::make_shared<regent::storage::MemoryDisk>());
  std::string path;
  std::string bug;
  for (int batches = 0; std::cin >> std::quoted(path) >> batches >> bug;) {
    const absl::StatusOr<std::string> copied = regent::storage::CopyFile(engine, path, batches, bug);
    std::cout << copied.value_or(std::string(copied.status().message())) << '\n' << std::flush;
  }
}
