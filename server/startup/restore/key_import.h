// Fills a new store with the current keys of a database that is not etcd. There is no history: the store is compacted at a
// revision above all imported ones, so that clients that watch from an old revision list again. The same keys give the
// same store on every member.
//
// The whole import counts as the log entry kImportedIndex (detached_store.h). After an error, the store is useless.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/state/import_writer.h"

namespace regent::server {

struct ImportedKey {
  std::string_view key;
  std::string_view value;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t ttl_seconds = 0;  // from the start of the server; 0: the key does not expire
};

class KeyImport {
 public:
  // `free_bytes`: of the disk that holds the store.
  KeyImport(storage::Engine& engine, uint64_t free_bytes) : writer_(engine), free_bytes_(free_bytes) {}

  // REQUIRES: each key comes once. DataLoss: the numbers are impossible, or mod_revision does not ascend.
  // ResourceExhausted: the disk would become full.
  absl::Status Add(const ImportedKey& key);

  // Returns the revision of the store: `bump`, but at least 1, above `newest` and all keys.
  absl::StatusOr<int64_t> Finish(int64_t newest, int64_t bump);

  uint64_t keys() const { return keys_; }

 private:
  storage::ImportWriter writer_;
  storage::Mvcc& mvcc_ = writer_.mvcc();
  const uint64_t free_bytes_;
  std::set<int64_t> leases_;  // keys with the same time to live share a lease, whose ID is this time
  int64_t last_revision_ = 1;
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
  uint64_t bytes_before_turn_ = 0;
};

}  // namespace regent::server
