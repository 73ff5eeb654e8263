// Simulated disks for the model test. Durable data outlives the engine.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "storage/engine/engine.h"
#include "tests/model/random.h"

namespace regent::model {

class Disk {
 public:
  virtual ~Disk() = default;
  // Opens an engine on the durable data. Only one engine may be open at a time.
  virtual std::shared_ptr<storage::Engine> Open() = 0;
  // Called before the engine is destroyed. Makes a random prefix of the unflushed writes durable; the rest is lost with
  // the engine.
  virtual void Crash(Random& random) = 0;
};

std::unique_ptr<Disk> MakeMemoryDisk();
// Uses a new temporary directory, which is deleted with the disk. RocksDB cannot be
// stopped in the middle of its work, so the engine flushes after random batches instead, even inside large entries.
std::unique_ptr<Disk> MakeRocksDisk(uint64_t seed);

}  // namespace regent::model
