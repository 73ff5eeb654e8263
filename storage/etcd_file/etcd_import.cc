#include "storage/etcd_file/etcd_import.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/cluster/format_row.h"
#include "storage/disk/formats.h"
#include "storage/etcd_file/etcd_contents.h"
#include "storage/etcd_file/etcd_rows.h"
#include "storage/etcd_file/etcd_users.h"
#include "storage/mvcc/compaction.h"
#include "storage/mvcc/mvcc.h"
#include "storage/state/auth_rows.h"
#include "storage/state/import_writer.h"

namespace regent::storage {
namespace {

constexpr uint64_t kVersionsInTurn = 10'000;

class Importer {
 public:
  Importer(BoltReader& file, Engine& engine, const EtcdImportOptions& options)
      : file_(file), options_(options), writer_(engine) {}

  absl::StatusOr<EtcdImportResult> Run() {
    REGENT_RETURN_IF_ERROR(CheckSpace());
    REGENT_RETURN_IF_ERROR(ImportLeases());
    REGENT_RETURN_IF_ERROR(ImportAlarms());
    REGENT_RETURN_IF_ERROR(ImportUsers());
    REGENT_ASSIGN_OR_RETURN(const EtcdLastRows last,
                            VisitEtcdVersions(file_, std::bind_front(&Importer::Import, this)));
    writer_.NextTurn();
    REGENT_RETURN_IF_ERROR(ImportCompaction(last.any));
    writer_.Finish();
    result_.revision = mvcc_.revision();
    result_.compacted = std::max<int64_t>(mvcc_.counters().compacted, 0);
    return result_;
  }

 private:
  // On a full disk, the store would end the process without a word for the operator. A database file may consist mostly of
  // free pages, so its size alone does not decide.
  absl::Status CheckSpace() {
    if (file_.size_bytes() + kFreeAfterImport <= options_.free_bytes) return absl::OkStatus();
    uint64_t needed = kFreeAfterImport;
    REGENT_RETURN_IF_ERROR(
        file_.ForEach(NameOf(EtcdBucket::kKey), [&](std::string_view key, std::string_view value) -> absl::Status {
          needed += key.size() + value.size();
          return absl::OkStatus();
        }));
    if (needed <= options_.free_bytes) return absl::OkStatus();
    return absl::ResourceExhaustedError("the data needs " + std::to_string((needed >> 20) + 1) +
                                        " MiB, but the disk has only " + std::to_string(options_.free_bytes >> 20) +
                                        " MiB of free space");
  }

  absl::Status ImportLeases() {
    return VisitEtcdLeases(file_, [this](int64_t id, int64_t ttl) {
      mvcc_.leases().Grant(id, ttl);
      mvcc_.Digest(static_cast<uint64_t>(DigestKind::kGrant), {}, static_cast<uint64_t>(id));
      mvcc_.Digest(static_cast<uint64_t>(DigestKind::kGrant), {}, static_cast<uint64_t>(ttl));
    });
  }

  absl::Status ImportAlarms() {
    return file_.ForEach(NameOf(EtcdBucket::kAlarm), [this](std::string_view key, std::string_view) -> absl::Status {
      api::WireReader reader(key);
      uint64_t member = 0, alarm = 0;
      while (const std::optional<api::WireField> field = reader.Next()) {
        if (field->tag == api::VarintTag(1)) member = field->varint;
        if (field->tag == api::VarintTag(2)) alarm = field->varint;
      }
      const bool known = alarm == static_cast<uint64_t>(api::AlarmType::kNoSpace) ||
                         alarm == static_cast<uint64_t>(api::AlarmType::kCorrupt);
      if (reader.malformed() || !known) return MalformedInEtcdFile("an alarm");
      mvcc_.batch().Put(AlarmRow(member, static_cast<uint8_t>(alarm)), "");
      mvcc_.Digest(static_cast<uint64_t>(DigestKind::kAlarmOn), {}, member);
      mvcc_.Digest(static_cast<uint64_t>(DigestKind::kAlarmOn), {}, alarm);
      return absl::OkStatus();
    });
  }

  absl::Status ImportUsers() {
    REGENT_ASSIGN_OR_RETURN(const api::AuthState auth, ReadEtcdUsers(file_));
    if (!auth.DiffersFrom({}) && auth.users.empty() && auth.roles.empty()) return absl::OkStatus();
    WriteAuth({}, auth, mvcc_);
    mvcc_.batch().Put(kFormatRow, EncodeFormatRow({.number = kAuthFormat, .version = options_.version}));
    return absl::OkStatus();
  }

  absl::Status Import(const EtcdVersion& version) {
    if (versions_in_turn_ >= kVersionsInTurn && version.position.sub == 0) NextTurn();
    mvcc_.Restore(version.position, version.key, version.rest);
    ++versions_in_turn_;
    ++result_.versions;
    bytes_ += kEtcdRevisionBytes + version.key.size() + version.rest.size();
    return absl::OkStatus();
  }

  void NextTurn() {
    writer_.NextTurn();
    versions_in_turn_ = 0;
    if (options_.progress) options_.progress(bytes_);
  }

  // etcd completes a scheduled compaction when it starts, and so does the purge of the new store.
  absl::Status ImportCompaction(int64_t last) {
    REGENT_ASSIGN_OR_RETURN(const int64_t compacted, ReadEtcdCompaction(file_));
    mvcc_.SkipTo(std::max({mvcc_.revision(), last, compacted}));
    if (compacted < 0) return absl::OkStatus();
    mvcc_.Digest(static_cast<uint64_t>(DigestKind::kCompaction), {}, static_cast<uint64_t>(compacted));
    return Compact(compacted, mvcc_);
  }

  BoltReader& file_;
  const EtcdImportOptions& options_;
  ImportWriter writer_;
  Mvcc& mvcc_ = writer_.mvcc();
  EtcdImportResult result_;
  uint64_t versions_in_turn_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<EtcdImportResult> ImportEtcdFile(BoltReader& file, Engine& engine, const EtcdImportOptions& options) {
  return Importer(file, engine, options).Run();
}

}  // namespace regent::storage
