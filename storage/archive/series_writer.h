// Reads the store, and produces the plaintext of the objects for the archive, the cluster's continuous backup.
//
// A SeriesWriter produces one series of objects ("parts") for a restore point, which is a revision up to which the
// cluster has agreed to archive. The series is either a base, with all live keys at that revision, or a log, with the
// changes since the previous restore point. The caller encrypts and uploads each part before it asks for the next one.
//
// An upload may take long, so the writer reads frozen rows (snapshots of the engine), and the store may compact and
// purge old revisions meanwhile. Between two parts, the writer holds no iterator, because an iterator would keep
// RocksDB's memtables in memory during the upload.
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

// A snapshot of the store. It has the keys of each revision from `first` to `last`, and all changes between them.
struct FrozenStore {
  std::shared_ptr<const Rows> rows;
  int64_t first = 0;  // may be below the compacted revision, because the purge deletes compacted rows only later
  int64_t last = 0;

  // Reads `first` and `last` from the rows.
  static FrozenStore Of(std::shared_ptr<const Rows> rows);
  bool Has(int64_t revision) const { return first <= revision && revision <= last; }
};

class SeriesWriter {
 public:
  struct Part {
    ObjectName name;
    std::string records;  // the plaintext, in the format of records.h
  };

  // Returns a writer for the base or the log of the restore point `number`. `stores` are ordered oldest first. Only
  // tests choose `part_bytes`.
  //
  // Returns nullopt if the stores lack the restore point, or a revision that the series needs. The users and roles come
  // from the oldest store that has the restore point, and may have changed between the restore point and that snapshot.
  // In that case, a base gets nullopt too, whereas a log is written with the changed users and roles.
  static std::optional<SeriesWriter> Open(const std::vector<FrozenStore>& stores, uint64_t timeline, SeriesKind kind,
                                          uint64_t number, size_t part_bytes = kPartBytes);

  const SeriesId& id() const { return id_; }
  // Returns the next part. REQUIRES: the last part, whose name has `is_end`, has not been returned yet.
  Part Next();

 private:
  SeriesWriter() = default;

  // AddEvents and AddChange return whether the part is full.
  bool AddEvents(const FrozenStore& store);
  bool AddChange(const ChangeRecord& change, const Rows& rows);
  void AddKeys();
  void AddUsers();

  SeriesId id_;
  RestorePointRow restore_point_;
  size_t part_bytes_ = 0;
  std::vector<FrozenStore> stores_;               // those that the series needs, oldest first
  std::shared_ptr<const Rows> at_restore_point_;  // the oldest rows with the restore point; the source of the users
  uint32_t next_part_ = 0;
  std::string next_row_;
  std::string first_keys_;  // the encoded FirstKeyRecords of the parts so far
  TotalsRecord totals_;
  // The state of the current part:
  std::string records_;
  size_t change_bytes_ = 0;
  std::set<int64_t> leases_;
};

}  // namespace regent::storage
