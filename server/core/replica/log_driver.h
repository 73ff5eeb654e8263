// Runs the log on its own loop: durable steps, one at a time, reads for the core, and the release of old entries. When
// the log is idle it writes the log's mark (LogStore::WriteMark) and prepares the next segment. If the whole log is
// committed, the mark says so (settling.h).
//
// The first disk error fences the log: nothing is written or reported durable any more, and on_fatal is called, which
// ends the process. A failed sync is never repeated. A full disk is not such an error: the write waits for space.
//
// All data enters the disk through the log, so this loop also watches the free space. Space is *low* while the store's
// next flush and compaction would not fit, even with a log that keeps only what a restart needs. It is also low after the
// log has found the disk full and given up the reserve (storage/disk/reserve_file.h), until that is restored. While space is
// low, no segments are prepared ahead.
//
// The functions of Events run on the raft loop unless marked. All others may be called from any thread and do their
// work on the log loop.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "raft/output.h"
#include "server/base/planted/mutants.h"
#include "server/base/runtime/loop.h"
#include "storage/disk/reserve_file.h"
#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

struct LogDriverOptions {
  uint64_t kept_bytes_max = 1024 << 20;           // a larger log keeps fewer entries for members that are behind
  uint64_t held_bytes_max = 4096ull << 20;        // a larger log does not wait for snapshot transfers
  Duration idle = std::chrono::milliseconds(10);  // then the log's mark is written, the next segment prepared
  // Instead of `idle` for a write that follows another one within this time: the next one will probably make a mark needless.
  Duration idle_among_writes = std::chrono::milliseconds(50);
};

class LogDriver {
 public:
  struct Events {
    std::function<void(raft::StepId)> on_persisted;
    std::function<void(raft::LogFetch, raft::FetchResult)> on_fetched;
    // On the log loop: room_low() has changed.
    std::function<void()> on_room_changed;
    // On the log loop: the disk failed. This must end the process.
    std::function<void(const std::string& why)> on_fatal;
  };

  // `reserve`: null if there is none.
  LogDriver(Loop& loop, Loop& raft_loop, storage::LogStore& log, storage::ReserveFile* reserve,
            const storage::StateMachine& store, LogDriverOptions options, const NodeMutants& mutants, Events events);

  // Looks at the free space now, and then every second.
  void WatchSpace();
  // Deletes what the log does not need, and looks at the free space. `done` runs on the log loop.
  void FreeSpace(Loop::Task done);

  void Write(raft::StepId step, std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries);
  void Fetch(raft::LogFetch fetch);
  // Restarts the log behind a snapshot. `done` runs on the log loop when that is durable, and never after an error.
  void Reset(std::optional<raft::HardState> hard_state, raft::Index base, raft::Term base_term, Loop::Task done);
  // Releases entries up to `through`, but keeps the last `entries_kept` of them for other members, or fewer if the log
  // would exceed kept_bytes_max.
  void Release(raft::Index through, uint64_t entries_kept);
  // Keeps the entries above this index until the next call, unless the log exceeds held_bytes_max or space is low.
  void Hold(std::optional<raft::Index> above) { held_above_.store(above.has_value() ? above->value : kNothingHeld); }
  // Entries up to this one are committed and durable here. Call it on the raft loop, with ascending indexes.
  void OnCommitted(raft::Index through);
  // As LogStore::Settle. `done` runs on the log loop when that is durable, and never after an error. On a full disk, a
  // mark that names an entry is skipped, and `done` does not run.
  void Settle(std::optional<raft::Index> through, Loop::Task done);
  // Writes the final mark, which names `settled` unless the whole log is committed. Nothing is written after it. `done`
  // runs on the log loop, behind everything requested before.
  void Close(std::optional<raft::Index> settled, Loop::Task done);

  // Space is low, see above.
  bool room_low() const { return room_low_.load(); }
  bool lacks_inodes() const { return lacks_inodes_.load(); }  // and nothing else, so that room_low is set
  // The disk is full, and the outstanding step waits for space.
  bool waits_for_space() const { return waits_for_space_.load(); }
  // As last measured; 0 if the store has no disk, or that does not tell.
  uint64_t store_bytes() const { return store_bytes_.load(); }
  uint64_t free_bytes() const { return free_bytes_.load(); }

 private:
  void WriteNow(raft::StepId step, std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries);
  void FetchNow(const raft::LogFetch& fetch);
  absl::Status ResetNow(const std::optional<raft::HardState>& hard_state, raft::Index base, raft::Term base_term);
  void NoteWrite();
  void StartIdleTimer(bool is_busy = false);
  void OnIdleTimer();
  absl::Status Mark();
  void Prepare();
  void WatchSpaceAfter(Duration delay);
  void MeasureSpace();
  void Shrink();
  void PublishRoom();
  // True if `status` is OK. Every error except a full disk fences the log.
  bool Check(const absl::Status& status);

  Loop& loop_;
  Loop& raft_loop_;
  storage::LogStore& log_;
  storage::ReserveFile* const reserve_;
  const storage::StateMachine& store_;
  const LogDriverOptions options_;
  const NodeMutants mutants_;
  const Events events_;
  static constexpr uint64_t kNothingHeld = UINT64_MAX;
  std::atomic<bool> waits_for_space_{false}, lacks_inodes_{false};
  std::atomic<uint64_t> held_above_{kNothingHeld};
  std::atomic<uint64_t> committed_{0};
  std::atomic<uint64_t> store_bytes_{0}, free_bytes_{0};
  std::atomic<bool> commit_awaited_{false};  // the log is idle, and its mark can say "all committed" once that is so

  // Owned by the log loop:
  bool fenced_ = false;
  std::atomic<bool> room_low_{false};  // other threads read it
  bool store_fits_ = true;
  int64_t unmeasured_bytes_left_ = 0;  // may be appended before the next MeasureSpace
  bool idle_timer_ = false;
  bool prepare_wanted_ = true;
  MonotonicTime written_at_;
  MonotonicTime idle_at_;  // unless another write comes first
  int writes_since_timer_ = 0;
};

}  // namespace regent::server
