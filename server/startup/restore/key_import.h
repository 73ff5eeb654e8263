// Fills a new store with the current keys of a database that is not etcd, such as kine's SQLite file or a MicroK8s
// backup. Call Add for each key, and then Finish.
//
// The import has no old versions of keys. So the store is compacted at a revision above all imported ones, which makes
// clients that watch from an old revision list again. The same keys give the same store on every member.
//
// For Raft, the whole import counts as the one log entry kImportedIndex (storage/state/detached_store.h). After an
// error, the store is unusable.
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
  int64_t ttl_seconds = 0;  // counted from the start of the server; 0: the key does not expire
};

class KeyImport {
 public:
  // `engine` is the new, empty store. `free_bytes` is the free space on its disk.
  KeyImport(storage::Engine& engine, uint64_t free_bytes) : writer_(engine), free_bytes_(free_bytes) {}

  // Add the keys in strictly ascending order of mod_revision, from 2 on. DataLoss: the order is wrong, the key is
  // empty, or its revisions or its TTL are impossible. ResourceExhausted: the disk would become full.
  // REQUIRES: each key is added only once.
  absl::Status Add(const ImportedKey& key);

  // Completes the store, whose revision is then one above `newest` and above all keys' revisions.
  // `newest` is the last revision of the source database.
  absl::Status Finish(int64_t newest);

  // The reader has found that the source lacks data, or probably does.
  void MarkIncomplete() { is_incomplete_ = true; }
  bool is_incomplete() const { return is_incomplete_; }
  int64_t revision() const { return mvcc_.revision(); }
  uint64_t keys() const { return keys_; }  // the number of keys added

 private:
  storage::ImportWriter writer_;
  storage::Mvcc& mvcc_ = writer_.mvcc();
  const uint64_t free_bytes_;
  std::set<int64_t> leases_;  // keys with the same time to live share a lease, whose ID is this time
  int64_t last_revision_ = 1;
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
  uint64_t bytes_before_turn_ = 0;
  bool is_incomplete_ = false;
};

}  // namespace regent::server
