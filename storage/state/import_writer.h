// Writes into a store outside the log, for an import or a restore. Everything counts as the entry kImportedIndex
// (detached_store.h). It is written in turns, so that the memory stays bounded.
#pragma once

#include <cstdint>

#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"
#include "storage/state/detached_store.h"

namespace regent::storage {

// The disk space that an import must leave. With less, the server would refuse writes at once.
inline constexpr uint64_t kFreeAfterImport = 64 << 20;

class ImportWriter {
 public:
  explicit ImportWriter(Engine& engine) : mvcc_(engine, {.posted_events_max = 0}) { BeginTurn(); }

  Mvcc& mvcc() { return mvcc_; }

  void NextTurn() {
    Finish();
    BeginTurn();
  }
  // Writes the last turn.
  void Finish() {
    mvcc_.EndEntry(kImportedIndex.value, kImportedTerm.value);
    mvcc_.EndTurn();
  }

 private:
  void BeginTurn() {
    mvcc_.BeginTurn(wants_previous_);
    mvcc_.BeginEntry(EntrySize::kUnknown, 0);
  }

  const WantsPrevious wants_previous_;
  Mvcc mvcc_;
};

}  // namespace regent::storage
