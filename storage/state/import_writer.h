// An import or a restore fills a store directly, without Raft's log. But Mvcc, the store's write path, expects every
// write to belong to a log entry, and every entry to a *turn*, a group of entries whose rows are written together.
// ImportWriter opens and closes the entries and turns for the caller. The store records all imported data as a single
// log entry, with the index kImportedIndex (detached_store.h).
//
// Write through mvcc(), call NextTurn from time to time so that the memory stays bounded, and call Finish at the end.
#pragma once

#include <cstdint>

#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"
#include "storage/state/detached_store.h"

namespace regent::storage {

// The disk space, in bytes, that an import must leave free. With less, the server would refuse writes at once.
inline constexpr uint64_t kFreeAfterImport = 64 << 20;

class ImportWriter {
 public:
  explicit ImportWriter(Engine& engine) : mvcc_(engine, {.posted_events_max = 0}) { BeginTurn(); }

  Mvcc& mvcc() { return mvcc_; }

  // Writes the pending rows to the engine, and begins a new turn.
  void NextTurn() {
    Finish();
    BeginTurn();
  }
  // Writes the pending rows to the engine. Nothing may be written afterwards.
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
