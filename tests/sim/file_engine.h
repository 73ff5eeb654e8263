// The store of a simulated machine: a MemoryEngine that keeps what it flushes in the files of its folder. So the store fills a
// disk, moves with its folder, and is part of an image, as RocksDB's files are.
//
//   rows      a checkpoint that the store began with; may be missing
//   batches   one record for each flush: its size, its operations, and a hash of them
//   rotten, unreadable     see StoreDamage
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "storage/disk/file_check.h"
#include "tests/support/memory_engine.h"

namespace regent::sim {

enum class StoreDamage : uint8_t {
  kRotten,      // the store opens. A check finds the damage, also in a checkpoint
  kUnreadable,  // it does not open
};

// `files` must outlive the results. As server::OpenEngine and server::CheckStore:
absl::StatusOr<std::shared_ptr<storage::Engine>> OpenFileEngine(storage::Files& files, const std::string& folder,
                                                                uint64_t generation);
std::unique_ptr<storage::FileCheck> CheckFileEngine(storage::Files& files, std::string folder);

// Needs no disk space. Does nothing if the folder is missing.
void DamageFileEngine(storage::Files& files, const std::string& folder, StoreDamage damage);

// The durable rows of a store, whether it is damaged or not.
absl::StatusOr<std::shared_ptr<storage::MemoryDisk>> ReadFileEngine(storage::Files& files, const std::string& folder);

}  // namespace regent::sim
