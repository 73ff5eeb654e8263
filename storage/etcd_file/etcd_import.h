// Fills a new store with the content of etcd's database file: keys with their history, leases, alarms, users and roles.
// Members are not taken over. The same file gives the same store on every member.
//
// The whole import counts as the log entry kImportedIndex (detached_store.h). If it is interrupted, the store is useless:
// delete it.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/bolt_reader.h"

namespace regent::storage {

struct EtcdImportOptions {
  uint64_t free_bytes = std::numeric_limits<uint64_t>::max();  // of the disk that holds the new store
  // Called regularly with the number of bytes read so far, approximately.
  std::function<void(uint64_t bytes)> progress = nullptr;
  std::string version{};  // of this program: older ones cannot open a store with users
};

struct EtcdImportResult {
  int64_t revision = 0;
  int64_t compacted = 0;  // 0: never
  uint64_t versions = 0;
};

// Errors: ResourceExhausted if the disk has too little free space; DataLoss if the file is damaged.
absl::StatusOr<EtcdImportResult> ImportEtcdFile(BoltReader& file, Engine& engine, const EtcdImportOptions& options);

}  // namespace regent::storage
