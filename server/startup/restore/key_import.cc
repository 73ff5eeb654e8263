#include "server/startup/restore/key_import.h"

#include <algorithm>
#include <string>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/mvcc/compaction.h"

namespace regent::server {
namespace {

constexpr uint64_t kTurnBytes = 8 << 20;
constexpr uint64_t kRowOverheadBytes = 64;

}  // namespace

absl::Status KeyImport::Add(const ImportedKey& key) {
  if (key.key.empty() || key.mod_revision <= last_revision_ || key.mod_revision > storage::kRevisionMax ||
      key.create_revision <= 0 || key.create_revision > key.mod_revision || key.ttl_seconds < 0 ||
      key.ttl_seconds > api::kLeaseTtlSecondsMax) {
    return absl::DataLossError("the key of revision " + std::to_string(key.mod_revision) + " is malformed");
  }
  bytes_ += 2 * key.key.size() + key.value.size() + kRowOverheadBytes;
  if (bytes_ + storage::kFreeAfterImport > free_bytes_) {
    return absl::ResourceExhaustedError("the data needs more than the " + std::to_string(free_bytes_ >> 20) +
                                        " MiB of free space on the disk of the data directory");
  }
  if (key.ttl_seconds > 0 && leases_.insert(key.ttl_seconds).second) {
    mvcc_.leases().Grant(key.ttl_seconds, key.ttl_seconds);
    mvcc_.Digest(static_cast<uint64_t>(storage::DigestKind::kGrant), {}, static_cast<uint64_t>(key.ttl_seconds));
  }
  const int64_t version = key.create_revision == key.mod_revision ? 1 : 2;  // the number of changes is unknown
  mvcc_.Restore(
      {key.mod_revision, 0}, key.key,
      api::EncodeKeyValueRest({key.create_revision}, {key.mod_revision}, version, key.value, {key.ttl_seconds}));
  last_revision_ = key.mod_revision;
  ++keys_;
  if (bytes_ - bytes_before_turn_ < kTurnBytes) return absl::OkStatus();
  writer_.NextTurn();
  bytes_before_turn_ = bytes_;
  return absl::OkStatus();
}

absl::Status KeyImport::Finish(int64_t newest) {
  if (newest >= storage::kRevisionMax)
    return absl::DataLossError("the revision " + std::to_string(newest) + " is too large");
  writer_.NextTurn();
  mvcc_.SkipTo(std::max({mvcc_.revision(), last_revision_, newest}));
  REGENT_RETURN_IF_ERROR(storage::RaiseRevision(1, mvcc_));
  writer_.Finish();
  return absl::OkStatus();
}

}  // namespace regent::server
