#include "storage/follow/snapshot_copy.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/disk/crc32c.h"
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

int64_t RevisionOfStore(const Rows& store) {
  std::string row;
  return (store.Get(kCountersRow, &row) ? DecodeCounters(row) : Counters()).revision;
}

std::string LostData(int64_t revision, int64_t before) {
  return absl::StrCat("the source is at revision ", revision, ", but had ", before,
                      " before: it has lost data, or was restored");
}

// kine invents the other fields. Empty for a tombstone.
std::string DigestOfVersion(std::string_view rest) {
  return rest.empty() ? "" : std::to_string(Crc32c(api::DecodeKeyValueRest(rest).value_or(api::KeyValueRest()).value));
}

// A copy only adds the revisions above the store's. So the store must have each live key that is older, in the same version.
absl::StatusOr<std::string> FindOtherVersion(ReadVersions read, const SnapshotCopy& copy) {
  const int64_t revision = RevisionOfStore(copy.store);
  if (revision <= 1) return "";
  const auto add = [&copy](const EtcdVersion& version) {
    return copy.scratch.Add(VersionRow(version.key, version.position), DigestOfVersion(version.rest));
  };
  REGENT_ASSIGN_OR_RETURN(const int64_t last, read(add));
  if (last < revision) return LostData(last, revision);
  REGENT_RETURN_IF_ERROR(copy.scratch.Finish());
  VersionCursor own(copy.store.Iterate(std::string(1, kVersionRows + 1), Scope::kAll), std::string(1, kVersionRows),
                    Through(revision));
  bool has_own = true;
  std::string prefix, own_prefix;
  for (const std::unique_ptr<RowCursor> row = copy.scratch.Read(RowCursor::Values::kWhole);;) {
    REGENT_ASSIGN_OR_RETURN(const bool has_row, row->Next());
    if (!has_row) return "";
    if (prefix == PrefixOfVersionRow(row->key())) continue;  // the newest version of a key comes first
    prefix = PrefixOfVersionRow(row->key());
    const int64_t changed = PositionOfVersionRow(row->key()).revision;
    if (changed > revision || row->value().empty()) continue;
    while (has_own && own_prefix < prefix) {
      has_own = own.Next();
      if (has_own) own_prefix = KeyPrefix(own.key());
    }
    if (own_prefix == prefix && own.position().revision == changed && DigestOfVersion(own.rest()) == row->value())
      continue;
    return absl::StrCat("the source has a key of revision ", changed,
                        " that the copy has in another version at revision ", revision,
                        ": it was restored from older data");
  }
}

absl::StatusOr<int64_t> VisitKeyList(const SortedRows& list, int64_t revision, VisitVersion visit) {
  for (const std::unique_ptr<RowCursor> row = list.Read(RowCursor::Values::kWhole);;) {
    REGENT_ASSIGN_OR_RETURN(const bool has_row, row->Next());
    if (!has_row) return revision;
    const auto changed = static_cast<int64_t>(ReadBigEndian64(row->key()));
    REGENT_RETURN_IF_ERROR(visit({{changed, 0}, row->key().substr(sizeof changed), row->value()}));
  }
}

class SnapshotCopier {
 public:
  SnapshotCopier(ReadVersions read, int64_t compacted, const SnapshotCopy& copy, SendRevisions send)
      : read_(read), compacted_(compacted), copy_(copy), send_(send) {}

  absl::Status Run() {
    const int64_t revision = RevisionOfStore(copy_.store);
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
    if (last < revision) return absl::FailedPreconditionError(LostData(last, revision));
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

// If etcd has only lost new keys, it looks as if it had deleted them. But --bump-revision leaves its mark.
absl::StatusOr<std::string> FindOtherHistory(BoltReader& file, const SnapshotCopy& copy, bool is_complete) {
  REGENT_ASSIGN_OR_RETURN(const int64_t compacted, ReadEtcdCompaction(file));
  EtcdLastRows last;
  const auto read = [&](VisitVersion visit) -> absl::StatusOr<int64_t> {
    REGENT_ASSIGN_OR_RETURN(last, VisitEtcdVersions(file, visit));
    return std::max(last.any, compacted);
  };
  REGENT_ASSIGN_OR_RETURN(std::string found, FindOtherVersion(read, copy));
  if (!found.empty() || !is_complete || last.empty <= RevisionOfStore(copy.store)) return found;
  return absl::StrCat("the source was restored, and its revision was raised to ", last.empty);
}

absl::Status AddToKeyList(const SourceChange& key, SortedRows& list) {
  std::string row;
  AppendBigEndian64(row, static_cast<uint64_t>(key.position.revision));
  return list.Add(row + key.key, key.rest);
}

absl::Status CopyKeyList(const SortedRows& list, int64_t revision, const SnapshotCopy& copy, SendRevisions send) {
  const auto read = [&](VisitVersion visit) { return VisitKeyList(list, revision, visit); };
  return SnapshotCopier(read, revision, copy, send).Run();
}

absl::StatusOr<std::string> FindOtherHistory(const SortedRows& list, int64_t revision, const SnapshotCopy& copy) {
  return FindOtherVersion([&](VisitVersion visit) { return VisitKeyList(list, revision, visit); }, copy);
}

}  // namespace regent::storage
