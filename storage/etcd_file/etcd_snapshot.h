// Produces the snapshot file that etcd would send for the state of a store (bolt_format.h, etcd_rows.h), with its hash at
// the end. The file is a point in time: it holds the store as it was at Begin, and writes continue meanwhile.
//
//   Begin                 creates an iterator
//   Collect, repeatedly   copies the rows that etcd would have into SortedRows: the store has them by key, the file by
//                         revision
//   Read, repeatedly      produces the file from front to back
//
// The iterator, which keeps old files of the store on disk, ends with Collect. So a slow client costs disk space only
// for the sorted rows: at most the logical size of the store, and nothing if that is below SortedRows::Options.
//
// Content: all versions and tombstones above the compacted revision C, the newest version up to C of each key that is
// live at C, and the tombstones at C. etcd keeps exactly these, so `etcdutl hashkv` of the file equals HashKV.
//
// Owner: one job at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/bolt_writer.h"
#include "storage/etcd_file/etcd_rows.h"
#include "storage/etcd_file/sha256.h"
#include "storage/etcd_file/sorted_rows.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/key_tally.h"
#include "storage/mvcc/view.h"

namespace regent::storage {

class EtcdSnapshot {
 public:
  // Works in the new folder `folder` of `files`, which must outlive the snapshot. ResourceExhausted, before anything is
  // written, if the disk has too little free space for the whole store.
  static absl::StatusOr<std::unique_ptr<EtcdSnapshot>> Begin(std::shared_ptr<const View> view, Files& files,
                                                             std::string folder, const SortedRows::Options& options);
  // That check alone. The folder must exist.
  static absl::Status CheckRoom(const View& view, Files& files, const std::string& folder,
                                const SortedRows::Options& options);
  ~EtcdSnapshot();

  // Copies about `bytes_max` of rows. Returns whether more are left. ResourceExhausted if the disk becomes full.
  absl::StatusOr<bool> Collect(size_t bytes_max);

  // The size of the file without the hash. REQUIRES: Collect has returned false.
  uint64_t size_bytes() const { return layout_.bytes(); }
  // The next bytes of the file: at least `bytes_min`, fewer at the end. Empty after the last one.
  absl::StatusOr<std::string> Read(size_t bytes_min);
  // The hash that follows. REQUIRES: Read has returned everything.
  std::string Hash() { return hash_.Finish(); }

  // Ends the use of the snapshot, and frees the memory and a part of the disk space. Returns whether more is left. Call this
  // repeatedly, with pauses, before the destructor: some file systems discard freed blocks on the disk, and syncs of the
  // log wait meanwhile, up to a second for 2 GB.
  bool Free();

 private:
  EtcdSnapshot(std::shared_ptr<const View> view, Files& files, std::string folder, const SortedRows::Options& options);

  absl::Status Add(EtcdBucket bucket, std::string_view key, std::string_view value);
  absl::Status AddVersion(const EtcdRevision& revision, std::string_view value);
  absl::Status CollectState();
  absl::Status CollectMeta();
  absl::Status CollectAlarmsAndVersion();
  absl::Status CollectUsers();
  absl::Status CollectMembers(const raft::Configuration& configuration);
  absl::Status CollectTombstones();
  absl::Status CollectVersion();
  absl::Status PlanLayout();
  template <typename Visit>
  absl::Status ForEach(std::string_view prefix, Visit visit);

  std::shared_ptr<const View> view_;  // null after Free
  Files& files_;
  const std::string folder_;
  std::unique_ptr<RowIterator> store_;  // null after Collect
  KeyTally tally_;
  Counters counters_;
  int64_t newest_ = 0;      // the highest revision of a version in the file
  std::string key_prefix_;  // of the version rows of the current key
  bool newest_compacted_ =
      false;  // the next version up to the compacted revision is the newest such version of its key
  SortedRows rows_;
  BoltLayout layout_;
  std::unique_ptr<RowCursor> cursor_;
  std::string pages_;
  std::unique_ptr<BoltWriter> writer_;  // appends to pages_
  Sha256 hash_;
  bool complete_ = false;
};

}  // namespace regent::storage
