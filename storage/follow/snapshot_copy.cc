#include "storage/follow/snapshot_copy.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "storage/etcd_file/etcd_contents.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/versions.h"

namespace regent::storage {
namespace {

constexpr uint32_t kFirstInventedSub = 1U << 31;  // above those of the source

// The live keys of the store that are not among the sorted version rows of `kept`.
class VanishedKeys {
 public:
  VanishedKeys(const Rows& store, int64_t revision, const SortedRows& kept)
      : live_(store.Iterate(std::string(1, kVersionRows + 1), Scope::kAllKeys), std::string(1, kVersionRows),
              Through(revision)),
        kept_(kept.Read(RowCursor::Values::kSizesOnly)) {}

  // Empty at the end. The view is valid until the next call.
  absl::StatusOr<std::string_view> Next() {
    while (live_.Next()) {
      if (!live_.live()) continue;
      const std::string prefix = KeyPrefix(live_.key());
      while (has_kept_ && kept_prefix_ < prefix) {
        REGENT_ASSIGN_OR_RETURN(has_kept_, kept_->Next());
        if (has_kept_) kept_prefix_ = PrefixOfVersionRow(kept_->key());
      }
      if (kept_prefix_ != prefix) return live_.key();
    }
    return std::string_view();
  }

 private:
  VersionCursor live_;
  std::unique_ptr<RowCursor> kept_;
  std::string kept_prefix_;
  bool has_kept_ = true;
};

using VisitVersion = absl::FunctionRef<absl::Status(const EtcdVersion&)>;
// Visits the snapshot's versions by position, and returns its last revision.
using ReadVersions = absl::FunctionRef<absl::StatusOr<int64_t>(VisitVersion)>;

class SnapshotCopier {
 public:
  SnapshotCopier(ReadVersions read, int64_t compacted, const SnapshotCopy& copy, SendRevisions send)
      : read_(read), compacted_(compacted), copy_(copy), send_(send) {}

  absl::Status Run() {
    std::string row;
    const int64_t revision = (copy_.store.Get(kCountersRow, &row) ? DecodeCounters(row) : Counters()).revision;
    batch_ = {.after = revision, .through = revision};
    if (revision > 1 && compacted_ > revision) REGENT_RETURN_IF_ERROR(FindVanished(revision));
    const auto add = [this, revision](const EtcdVersion& version) -> absl::Status {
      if (version.position.revision <= revision) return absl::OkStatus();
      REGENT_RETURN_IF_ERROR(Complete(version.position.revision - 1));
      Add(version);
      return absl::OkStatus();
    };
    REGENT_ASSIGN_OR_RETURN(int64_t last, read_(add));
    last = std::max(last, compacted_);
    if (last < revision) {
      return absl::FailedPreconditionError(absl::StrCat("the source is at revision ", last, ", but had ", revision,
                                                        " before: it has lost data, or was restored"));
    }
    REGENT_RETURN_IF_ERROR(Complete(last));
    return batch_.through > batch_.after ? Send() : absl::OkStatus();
  }

 private:
  // etcd purges in the order of revisions. So if an unfinished purge has left a version, it has also left the later ones.
  absl::Status FindVanished(int64_t revision) {
    const auto keep = [this](const EtcdVersion& version) {
      return version.position.revision > compacted_ ? absl::OkStatus()
                                                    : copy_.scratch.Add(VersionRow(version.key, version.position), "");
    };
    REGENT_RETURN_IF_ERROR(read_(keep).status());
    REGENT_RETURN_IF_ERROR(copy_.scratch.Finish());
    vanished_ = std::make_unique<VanishedKeys>(copy_.store, revision, copy_.scratch);
    return absl::OkStatus();
  }

  // The snapshot has no further rows up to `revision`.
  absl::Status Complete(int64_t revision) {
    while (batch_.through < revision) {
      batch_.through = vanished_ != nullptr ? batch_.through + 1 : revision;
      REGENT_RETURN_IF_ERROR(DeleteVanished());
      if (bytes_ >= copy_.batch_bytes) REGENT_RETURN_IF_ERROR(Send());
    }
    return absl::OkStatus();
  }

  // Each revision takes a batch of them, and the last one the rest. That is not the compacted revision if there is another,
  // because a watch may start there.
  absl::Status DeleteVanished() {
    const size_t bytes_max = batch_.through + 1 >= compacted_ ? SIZE_MAX : bytes_ + copy_.batch_bytes;
    for (uint32_t sub = kFirstInventedSub; vanished_ != nullptr && bytes_ < bytes_max; ++sub) {
      REGENT_ASSIGN_OR_RETURN(const std::string_view key, vanished_->Next());
      key.empty() ? vanished_.reset() : Add({{batch_.through, sub}, key, {}});
    }
    return absl::OkStatus();
  }

  void Add(const EtcdVersion& version) {
    batch_.changes.push_back({version.position, std::string(version.key), std::string(version.rest)});
    bytes_ += sizeof(SourceChange) + version.key.size() + version.rest.size();
  }

  absl::Status Send() {
    bytes_ = 0;
    return send_(std::exchange(batch_, {.after = batch_.through, .through = batch_.through}));
  }

  const ReadVersions read_;
  const int64_t compacted_;
  const SnapshotCopy& copy_;
  const SendRevisions send_;
  std::unique_ptr<VanishedKeys> vanished_;  // null: none are left
  SourceRevisions batch_;
  size_t bytes_ = 0;  // of batch_
};

}  // namespace

absl::StatusOr<CopiedSnapshot> CopySnapshot(BoltReader& file, const SnapshotCopy& copy, SendRevisions send) {
  REGENT_ASSIGN_OR_RETURN(const int64_t compacted, ReadEtcdCompaction(file));
  EtcdLastRows last;
  const auto read = [&](VisitVersion visit) -> absl::StatusOr<int64_t> {
    REGENT_ASSIGN_OR_RETURN(last, VisitEtcdVersions(file, visit));
    return last.any;
  };
  REGENT_RETURN_IF_ERROR(SnapshotCopier(read, compacted, copy, send).Run());
  return CopiedSnapshot{.compacted = compacted, .empty_row = last.empty};
}

absl::Status AddToKeyList(const SourceChange& key, SortedRows& list) {
  std::string row;
  AppendBigEndian64(row, static_cast<uint64_t>(key.position.revision));
  return list.Add(row + key.key, key.rest);
}

absl::Status CopyKeyList(const SortedRows& list, int64_t revision, const SnapshotCopy& copy, SendRevisions send) {
  const auto read = [&](VisitVersion visit) -> absl::StatusOr<int64_t> {
    for (const std::unique_ptr<RowCursor> row = list.Read(RowCursor::Values::kWhole);;) {
      REGENT_ASSIGN_OR_RETURN(const bool has_row, row->Next());
      if (!has_row) return revision;
      const auto changed = static_cast<int64_t>(ReadBigEndian64(row->key()));
      REGENT_RETURN_IF_ERROR(visit({{changed, 0}, row->key().substr(sizeof changed), row->value()}));
    }
  };
  return SnapshotCopier(read, revision, copy, send).Run();
}

}  // namespace regent::storage
