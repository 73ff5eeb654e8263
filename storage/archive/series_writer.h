// Makes the records of a base or a log from a store, one part at a time.
//
// It reads frozen rows, so the store may compact and purge meanwhile. Between two parts it holds no iterator, because an
// iterator would keep RocksDB's memtables in memory for as long as an upload takes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/archive/names.h"
#include "storage/archive/records.h"
#include "storage/engine/engine.h"

namespace regent::storage {

// The store at one moment. It has the keys of each revision from `first` to `last`, and all changes between them.
struct FrozenStore {
  std::shared_ptr<const Rows> rows;
  int64_t first = 0;  // follows the purge, so it may be below the compacted revision
  int64_t last = 0;

  static FrozenStore Of(std::shared_ptr<const Rows> rows);
  bool Has(int64_t revision) const { return first <= revision && revision <= last; }
};

class SeriesWriter {
 public:
  struct Part {
    ObjectName name;
    std::string records;
  };

  // `stores`: oldest first. nullopt: they do not have all revisions of the series, or its restore point, or for a base the users
  // of that restore point. A log then gets later users. Only tests choose `part_bytes`.
  static std::optional<SeriesWriter> Open(const std::vector<FrozenStore>& stores, uint64_t timeline, SeriesKind kind,
                                          uint64_t number, size_t part_bytes = kPartBytes);

  const SeriesId& id() const { return id_; }
  // REQUIRES: the end has not been returned.
  Part Next();

 private:
  SeriesWriter() = default;

  // Both return whether the part is full.
  bool AddEvents(const FrozenStore& store);
  bool AddChange(const ChangeRecord& change, const Rows& rows);
  void AddKeys();
  void AddUsers();

  SeriesId id_;
  RestorePointRow restore_point_;
  size_t part_bytes_ = 0;
  std::vector<FrozenStore> stores_;               // that are needed, oldest first
  std::shared_ptr<const Rows> at_restore_point_;  // the first rows that have the restore point, for the users
  uint32_t next_part_ = 0;
  std::string next_row_;
  std::string first_keys_;  // as records
  TotalsRecord totals_;
  // Of the part that is being made:
  std::string records_;
  size_t change_bytes_ = 0;
  std::set<int64_t> leases_;
};

}  // namespace regent::storage
