#include "storage/etcd_file/etcd_contents.h"

#include <algorithm>
#include <optional>
#include <string>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/etcd_file/etcd_rows.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::storage {
namespace {

struct EtcdKeyValue {
  std::string_view key;
  std::string_view rest;  // as the store keeps it
};

// An encoded mvccpb.KeyValue that begins with the key.
std::optional<EtcdKeyValue> ParseKeyValue(std::string_view bytes) {
  api::WireReader reader(bytes);
  const std::optional<api::WireField> field = reader.Next();
  if (!field.has_value() || field->tag != api::BytesTag(1) || field->bytes.empty()) return std::nullopt;
  return EtcdKeyValue{.key = field->bytes,
                      .rest = bytes.substr(static_cast<size_t>(field->bytes.end() - bytes.begin()))};
}

}  // namespace

absl::Status MalformedInEtcdFile(std::string_view what) {
  return absl::DataLossError("the database file is damaged: " + std::string(what) + " is malformed");
}

absl::StatusOr<EtcdLastRows> VisitEtcdVersions(BoltReader& file,
                                               absl::FunctionRef<absl::Status(const EtcdVersion&)> visit) {
  Position last = Through(1);  // the history begins at revision 2
  int64_t empty_row = 0;
  const auto visit_row = [&last, &empty_row, visit](std::string_view row, std::string_view value) -> absl::Status {
    const std::optional<EtcdRevision> revision = ParseEtcdRevision(row);
    if (!revision.has_value()) return MalformedInEtcdFile("a revision");
    const Position position = revision->position;
    if (position <= last) return MalformedInEtcdFile("the order of revision " + std::to_string(position.revision));
    last = position;
    if (value.empty()) {  // left by a restore that increased the revision
      empty_row = position.revision;
      return absl::OkStatus();
    }
    const std::optional<EtcdKeyValue> kv = ParseKeyValue(value);
    if (!kv.has_value()) return MalformedInEtcdFile("the key of revision " + std::to_string(position.revision));
    if (revision->kind == VersionKind::kTombstone) return visit({position, kv->key, {}});
    if (!IsVersionAt(position.revision, kv->rest))
      return MalformedInEtcdFile("the value of revision " + std::to_string(position.revision));
    return visit({position, kv->key, kv->rest});
  };
  REGENT_RETURN_IF_ERROR(file.ForEach(NameOf(EtcdBucket::kKey), visit_row));
  return EtcdLastRows{.any = last.revision, .empty = empty_row};
}

absl::Status VisitEtcdLeases(BoltReader& file, absl::FunctionRef<void(int64_t id, int64_t ttl)> visit) {
  return file.ForEach(NameOf(EtcdBucket::kLease), [visit](std::string_view, std::string_view value) -> absl::Status {
    api::WireReader reader(value);
    int64_t id = 0, ttl = 0;
    while (const std::optional<api::WireField> field = reader.Next()) {
      if (field->tag == api::VarintTag(1)) id = field->int64();
      if (field->tag == api::VarintTag(2)) ttl = field->int64();
    }
    if (reader.malformed() || id == 0 || ttl < 0 || ttl > api::kLeaseTtlSecondsMax)
      return MalformedInEtcdFile("a lease");
    visit(id, ttl);
    return absl::OkStatus();
  });
}

absl::StatusOr<int64_t> ReadEtcdCompaction(BoltReader& file) {
  int64_t compacted = -1;  // never; etcd accepts a compaction at revision 0, which no row can have
  REGENT_RETURN_IF_ERROR(
      file.ForEach(NameOf(EtcdBucket::kMeta), [&](std::string_view key, std::string_view value) -> absl::Status {
        if (key != "scheduledCompactRev" && key != "finishedCompactRev") return absl::OkStatus();
        const EtcdRevision zero{.position = {0, 0}};
        const std::string_view row = value.substr(0, kEtcdRevisionBytes);
        const std::optional<EtcdRevision> revision = row == EncodeEtcdRevision(zero) ? zero : ParseEtcdRevision(row);
        if (!revision.has_value()) return MalformedInEtcdFile("the compacted revision");
        compacted = std::max(compacted, revision->position.revision);
        return absl::OkStatus();
      }));
  return compacted;
}

}  // namespace regent::storage
