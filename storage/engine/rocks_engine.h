// The engine based on RocksDB. It uses one column family, one memory budget and no RocksDB write-ahead log, because the
// Raft log can replay all writes. A background error other than a full disk (rocks_full_disk.h) ends the process; the
// next start replays the log.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"

namespace rocksdb {
class Env;
}

namespace regent::storage {

// Bugs that tests plant to prove that they detect them; kNone everywhere else.
enum class RocksMutant : uint8_t {
  kNone,
  kBlocksUnchecked,  // accepts data from table files without verifying checksums
};

// Values of at least this size are stored in separate blob files, so that compactions do not rewrite them together with
// neighbouring rows.
inline constexpr uint64_t kBlobBytesMin = 1024;

struct RocksOptions {
  uint64_t memory_bytes = 256 << 20;  // block cache, including the memtables (1/8 each, at least 64 KiB)
  // The maximum rate of flushes and compactions together. They use no more than they need, because the log syncs to the
  // same disk.
  uint64_t flush_bytes_per_second = 128 << 20;
  uint32_t background_threads = 2;  // at most 2, one for flushes and one for compactions: third_party/README.md
  bool unsafe_no_sync = false;      // never sync any file of the store: for tests whose data may be lost
  // Files and threads. Null: those of the operating system. A test's own environment must outlive the engine.
  rocksdb::Env* environment = nullptr;
  bool options_file_may_fail = false;  // for test environments that omit RocksDB's OPTIONS file
  RocksMutant mutant = RocksMutant::kNone;
  // Called on any thread when a read finds damage, just before the process ends. May be null.
  std::function<void(const std::string& what)> on_damage;
  bool is_filled_in_order = false;  // old rows are not read again, so the cache needs only the size of a memtable
  // Called on the thread of a flush or a compaction before it writes a table. May be null.
  std::function<void()> before_table;
  // Called on any thread before a file is opened, renamed or removed. An error prevents that. May be null.
  std::function<absl::Status()> check_directory;
};

// Opens the store, or creates it if `directory` is missing or empty; the parent directory must exist. `generation`
// distinguishes it from earlier stores of the node. Closing the engine does not flush: it leaves the same state as a
// crash.
absl::StatusOr<std::shared_ptr<Engine>> OpenRocksEngine(const std::string& directory, uint64_t generation,
                                                        const RocksOptions& options);

// Returns the harmless part of a secret row's value; empty: the row is removed.
using WithoutSecret = std::string (*)(std::string_view row, std::string_view value);
// Removes the secrets from the tables of a checkpoint (Engine::Checkpoint), whose original does not change. Usually one
// table is written again, or none if the store has no secret row. Afterwards, no row refers to a secret in a blob file,
// but the blob files still contain those secrets: see storage/backup/secrets.h.
absl::Status RemoveSecrets(const std::string& checkpoint, WithoutSecret without_secret);

// A number of its own for each read that waits for the disk, in any store of the process. From any thread.
std::vector<uint64_t> RunningRocksReads();

}  // namespace regent::storage
