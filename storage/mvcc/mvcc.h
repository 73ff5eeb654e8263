// The write path: converts the operations of log entries into rows of a batch, and updates all counters with them.
//
//   BeginTurn ( BeginEntry ( Put | Delete | reads | EndRevision )* EndEntry )* EndTurn
//
// A turn is one call of StateMachine::Apply, with one or more entries. An entry that changes keys does so at
// revision() + 1, and `sub` orders its operations. Only an expiry of several leases uses more than one revision.
//
// One batch holds the whole turn: the rows of its entries, then the counters with the applied index. With a BatchWriter,
// a large turn is divided between its entries. A large entry is always written in several batches:
//
//   1. Before the entry starts, the earlier entries of the turn are completed: their counters are added to the batch.
//   2. When the batch is full, it is written. It contains the completed entries, and version rows, event rows and
//      lease links of this one. So the memory does not depend on the size of the entry.
//   3. The last batch of the entry adds its key counts, remaining lease rows, counters and applied index.
//
// A crash in between leaves rows above the revision that the counters name, and a copy of the store can contain them,
// too. The constructor deletes them and restores the links of their keys: the entry is applied again, or, if the store
// begins a new cluster, another one takes its place.
//
// Owner: the apply loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "raft/types.h"
#include "storage/mvcc/apply_options.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/event_row.h"
#include "storage/mvcc/events.h"
#include "storage/mvcc/head_cache.h"
#include "storage/mvcc/key_counts.h"
#include "storage/mvcc/leases.h"
#include "storage/mvcc/ranges.h"
#include "storage/mvcc/row_source.h"
#include "storage/mvcc/view.h"

namespace regent::storage {

// The kinds of operations in the digest other than key-value operations, which use the numbers of EventKind.
enum class DigestKind : uint64_t {
  kCompaction = 16,
  kGrant = 17,
  kRevoke = 18,
  kAlarmOn = 19,
  kAlarmOff = 20,
  kMember = 21,
  kMemberRemoved = 22,
  kConfiguration = 23,
  kFormatRaise = 24,
  kVoters = 25,
  kSetting = 26,
  kRecovery = 27,
  kMemberKey = 28,
  kAdmission = 29,
  kAdmissionsRevoked = 30,
  kAuth = 31,
  kArchive = 32,
  kMove = 33,
  kLeaseCheckpoint = 34,
};

// Whether the size of an entry's rows is bounded by the size of its request.
enum class EntrySize : uint8_t { kBounded, kUnknown };

class Mvcc {
 public:
  Mvcc(Engine& engine, const StateMachineOptions& options);

  void BeginTurn(const WantsPrevious& wants_previous);
  // `bytes_about`: the approximate size of the rows that a bounded entry writes.
  void BeginEntry(EntrySize size, size_t bytes_about);
  void Put(std::string_view key, std::string_view value, int64_t lease);
  // REQUIRES: the key is live, and `head` is its newest version.
  void Delete(std::string_view key, const Head& head);
  // Writes a version or a tombstone (`rest` is empty) from a backup at its own position. REQUIRES: positions ascend, and
  // `rest` has the encoding of the store.
  void Restore(Position position, std::string_view key, std::string_view rest);
  // Raises the revision without a change. REQUIRES: the current revision has changed nothing.
  void SkipTo(int64_t revision) {
    counters_.revision = revision;
    next_ = Position{revision + 1, 0};
  }
  // Ends the current revision if it changed anything; the following operations of the entry get the next revision.
  void EndRevision();
  // Leaves out revisions. Live watchers continue as if they had missed events. REQUIRES: !changed().
  void SkipRevisions(int64_t count);
  void EndEntry(uint64_t index, uint64_t term);
  // Writes the batch. Returns the events of the turn; null if there are none.
  std::shared_ptr<const EventBatch> EndTurn();
  // Keys that are unused between two calls leave the cache. Most of them are deleted, or are never written again.
  void AgeHeads() { heads_.Age(); }

  // ---- reads; they see all operations so far ----------------------------------------------------------------------

  // The newest version of `key`. The reference is valid until the next FindHead, Put or Delete.
  const Head& FindHead(std::string_view key) { return HeadFor(key); }
  // The complete stored value of a live head.
  std::string RestOf(std::string_view key, const Head& head);
  // Calls `visit` for the keys that are live in [key, range_end) now, in ascending order, until it returns false.
  // `visit` may put or delete the key that it gets; this does not affect the remaining keys.
  using Visit = absl::FunctionRef<bool(std::string_view key, const Head& head)>;
  void VisitRange(std::string_view key, std::string_view range_end, Visit visit);
  // The same for the keys of a lease.
  void VisitLease(int64_t id, Visit visit);
  absl::StatusOr<api::RangeResult> Range(const api::RangeRequest& request, size_t held_bytes_max);

  // Whether the current revision has changed anything.
  bool changed() const { return next_.sub > 0; }
  // The revision for a response header at this point: the new revision as soon as the entry has changed something.
  int64_t visible_revision() const { return changed() ? next_.revision : counters_.revision; }
  // The last completed revision.
  int64_t revision() const { return counters_.revision; }

  Counters& counters() { return counters_; }
  const Counters& counters() const { return counters_; }
  Leases& leases() { return leases_; }
  const Leases& leases() const { return leases_; }
  KeyCounts& counts() { return counts_; }
  Batch& batch() { return batch_; }
  // The rows of the engine, merged with those of the current batch.
  RowSource rows();
  Position newest() const { return Before(next_); }
  void Digest(uint64_t kind, std::string_view bytes, uint64_t number);

 private:
  Head& HeadFor(std::string_view key);
  void Replace(std::string_view key, Head& head, Head after);
  void Record(EventKind kind, std::string_view key, const Head& before, std::string rest);
  void PostEvent(EventKind kind, std::string_view key, const Head& before, std::string rest);
  std::optional<std::string> PreviousRest(std::string_view key, const Head& before);
  void CompleteEntries();
  void WriteBatch();
  void WriteBatchIfFull();
  void AwaitWriter();

  Engine& engine_;
  const StateMachineOptions options_;
  Counters counters_;
  Leases leases_;
  KeyCounts counts_;
  HeadCache heads_;
  Batch batch_;
  size_t handed_bytes_ = 0;                    // to the BatchWriter, since the last WriteBatch
  std::unique_ptr<RowIterator> written_rows_;  // an iterator as of the last write, created on demand
  Overlay overlay_;
  Position next_{2, 0};              // the position of the next operation
  bool may_write_in_entry_ = false;  // all earlier entries in the batch are complete, so it may be written now
  bool incomplete_ = false;          // entries have ended since the last CompleteEntries
  const WantsPrevious* wants_previous_ = nullptr;
  std::shared_ptr<EventBatch> events_;
};

}  // namespace regent::storage
