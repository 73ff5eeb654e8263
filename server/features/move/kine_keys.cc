#include "server/features/move/kine_keys.h"

#include <algorithm>

#include "api/contract/wire.h"
#include "server/base/runtime/random.h"
#include "server/features/move/source_wire.h"
#include "storage/disk/crc32c.h"

namespace regent::server {

bool IsDataOfKine(std::string_view key) { return key.starts_with(kKineKeys) && key != kKineHealthKey; }

// Without a version, the key for compactions is kine's own row of that name.
std::optional<storage::SourceChange> CopyOfKineChange(storage::SourceChange change) {
  const api::KeyValueRest kv = api::DecodeKeyValueRest(change.rest).value_or(api::KeyValueRest());
  if (change.key == kCompactionKey && kv.version > 0) return change;
  if (!IsDataOfKine(change.key)) return std::nullopt;
  if (change.rest.empty()) return change;
  const int64_t version = kv.create_revision == kv.mod_revision ? 1 : 2;
  change.rest = api::EncodeKeyValueRest(kv.create_revision, kv.mod_revision, version, kv.value, kv.lease);
  return change;
}

uint64_t DigestOfKineKey(std::string_view key, std::string_view rest) {
  const api::KeyValueRest kv = api::DecodeKeyValueRest(rest).value_or(api::KeyValueRest());
  uint64_t digest = uint64_t{storage::Crc32c(key)} << 32 | storage::Crc32c(kv.value);
  for (const int64_t number : {kv.create_revision.value, kv.mod_revision.value, kv.lease.value})
    digest = Random(digest + static_cast<uint64_t>(number)).Next();
  return digest;
}

bool IsRangeOfKineData(const api::RangeRequest& range) {
  if (!IsDataOfKine(range.key)) return false;
  if (range.range_end.empty()) return !range.count_only;  // kine ignores that
  return range.key < range.range_end && range.range_end <= (range.key < kKineHealthKey ? kKineHealthKey : kKineKeysEnd);
}

// k8s-dqlite does not count a single key.
uint64_t DigestOfKineRange(const api::RangeRequest& range, const api::RangeResult& result) {
  uint64_t digest = range.range_end.empty() ? 0 : 2 * static_cast<uint64_t>(result.count) + (result.more ? 1 : 0);
  for (const storage::SourceChange& kv : KeysIn(result.kvs)) digest += DigestOfKineKey(kv.key, kv.rest);
  return digest;
}

// kine refuses nested transactions, and those that write after a failed comparison.
absl::Status CheckWriteToKine(const api::WriteRequest& write) {
  const auto is_lost = [](const auto& operation) {
    const auto* put = std::get_if<api::PutRequest>(&operation);
    return put != nullptr && !IsDataOfKine(put->key) && put->key != kCompactionKey;
  };
  const auto* txn = std::get_if<api::TxnRequest>(&write);
  if (txn != nullptr ? std::ranges::none_of(txn->success, is_lost) : !is_lost(write)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "etcdserver: the cluster follows kine, and copies only Kubernetes' keys below /: write others after regent move "
      "switch");
}

int64_t RevisionOfKineWrite(const api::WriteResult& result) {
  if (const auto* put = std::get_if<api::PutResult>(&result)) return put->revision.value;
  const auto* txn = std::get_if<api::TxnResult>(&result);
  return txn != nullptr && txn->succeeded ? txn->revision.value : 0;
}

}  // namespace regent::server
