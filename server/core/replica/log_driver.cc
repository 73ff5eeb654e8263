#include "server/core/replica/log_driver.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

constexpr Duration kTryAgain = std::chrono::seconds(1);
// Low space ends with this much to spare: more than the log then fills with zeroes, which must not make it low again.
constexpr int64_t kSpareBytesAfterLow = 20 << 20;
constexpr int64_t kUnmeasuredBytesMin = 1 << 20;
constexpr int kBusyWrites = 5;  // between two idle timers

}  // namespace

LogDriver::LogDriver(Loop& loop, Loop& raft_loop, storage::LogStore& log, storage::ReserveFile* reserve,
                     const storage::StateMachine& store, LogDriverOptions options, const NodeMutants& mutants,
                     Events events)
    : loop_(loop),
      raft_loop_(raft_loop),
      log_(log),
      reserve_(reserve),
      store_(store),
      options_(options),
      mutants_(mutants),
      events_(std::move(events)) {}

void LogDriver::Write(raft::StepId step, std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries) {
  if (PLANTED(mutants_.acknowledge_before_persisted)) {
    raft_loop_.Post([this, step] { events_.on_persisted(step); });
  }
  loop_.Post([this, step, hard_state, entries = std::move(entries)]() mutable {
    WriteNow(step, hard_state, std::move(entries));
  });
}

void LogDriver::WriteNow(raft::StepId step, std::optional<raft::HardState> hard_state,
                         std::vector<raft::Entry> entries) {
  if (fenced_) return;
  absl::Status status = hard_state.has_value() ? log_.SaveHardState(*hard_state) : absl::OkStatus();
  if (status.ok() && !entries.empty()) status = log_.Append(entries);
  if (absl::IsResourceExhausted(status)) {
    LOG_IF(WARNING, !waits_for_space_.exchange(true)) << "the log's disk is full, writes wait for space: " << status;
    loop_.PostAfter(kTryAgain, [this, step, hard_state, entries = std::move(entries)]() mutable {
      WriteNow(step, hard_state, std::move(entries));
    });
    return;
  }
  if (!PLANTED(mutants_.acknowledge_after_failed_write) && !Check(status)) return;
  waits_for_space_.store(false);
  for (const raft::Entry& entry : entries) unmeasured_bytes_left_ -= std::ssize(std::string_view(entry.data));
  if (unmeasured_bytes_left_ < 0) MeasureSpace();
  PublishRoom();
  if (!PLANTED(mutants_.acknowledge_before_persisted)) {
    raft_loop_.Post([this, step] { events_.on_persisted(step); });
  }
  prepare_wanted_ = true;
  NoteWrite();
}

void LogDriver::NoteWrite() {
  const MonotonicTime now = loop_.Now();
  const bool is_among_writes = now - std::exchange(written_at_, now) < options_.idle_among_writes;
  idle_at_ = now + (is_among_writes ? std::max(options_.idle, options_.idle_among_writes) : options_.idle);
  ++writes_since_timer_;
  StartIdleTimer();
}

void LogDriver::Reset(std::optional<raft::HardState> hard_state, raft::Index base, raft::Term base_term,
                      Loop::Task done) {
  loop_.Post([this, hard_state, base, base_term, done = std::move(done)]() mutable {
    if (fenced_) return;
    const absl::Status status = ResetNow(hard_state, base, base_term);
    if (Check(status)) return done();
    if (fenced_) return;
    // The disk is full: try again later.
    loop_.PostAfter(kTryAgain, [this, hard_state, base, base_term, done = std::move(done)]() mutable {
      Reset(hard_state, base, base_term, std::move(done));
    });
  });
}

absl::Status LogDriver::ResetNow(const std::optional<raft::HardState>& hard_state, raft::Index base,
                                 raft::Term base_term) {
  if (hard_state.has_value()) {
    if (absl::Status saved = log_.SaveHardState(*hard_state); !saved.ok()) return saved;
  }
  return log_.Reset(base, base_term);
}

void LogDriver::Fetch(raft::LogFetch fetch) {
  loop_.Post([this, fetch] { FetchNow(fetch); });
}

void LogDriver::FetchNow(const raft::LogFetch& fetch) {
  if (fenced_) return;
  absl::StatusOr<std::vector<raft::Entry>> entries = log_.Read(fetch.from, fetch.bytes_max);
  raft::FetchResult result = raft::Released{};
  if (entries.ok()) {
    result = *std::move(entries);
  } else if (!absl::IsNotFound(entries.status())) {
    // A lost segment is about to be released (server/app/log_keeper.h), and a snapshot has its applied entries.
    const bool is_as_released = absl::IsDataLoss(entries.status()) && !log_.FindLostSegment().empty() &&
                                fetch.from.value <= store_.view()->applied_index();
    if (!is_as_released) return static_cast<void>(Check(entries.status()));
  }
  raft_loop_.Post(
      [this, fetch, result = std::move(result)]() mutable { events_.on_fetched(fetch, std::move(result)); });
}

void LogDriver::Release(raft::Index through, uint64_t entries_kept) {
  loop_.Post([this, through, entries_kept] {
    if (fenced_) return;
    const bool no_room = room_low_ || log_.bytes_on_disk() > options_.held_bytes_max;
    const uint64_t held = no_room ? kNothingHeld : held_above_.load();
    // If a large log kept no entries at all, a member that is a few entries behind would need a snapshot.
    for (uint64_t keep = entries_kept;; keep /= 2) {
      const uint64_t release = std::min(through.value - std::min(through.value, keep), held);
      if (release > 0 && !Check(log_.Release({release}))) return;
      if (keep == 0 || log_.bytes_on_disk() <= options_.kept_bytes_max) return;
    }
  });
}

// Mark stores and loads these two in the opposite order, so at least one of the two loops sees what the other stored.
void LogDriver::OnCommitted(raft::Index through) {
  committed_.store(through.value);
  if (commit_awaited_.load() && commit_awaited_.exchange(false)) loop_.Post([this] { StartIdleTimer(); });
}

void LogDriver::Settle(std::optional<raft::Index> through, Loop::Task done) {
  loop_.Post([this, through, done = std::move(done)]() mutable {
    if (fenced_) return;
    if (Check(log_.Settle(through))) {
      if (!through.has_value()) commit_awaited_.store(true);
      return done();
    }
    // The disk is full. A mark must be withdrawn, however long that takes. One that names an entry would come too late.
    if (fenced_ || through.has_value()) return;
    loop_.PostAfter(kTryAgain, [this, through, done = std::move(done)]() mutable { Settle(through, std::move(done)); });
  });
}

void LogDriver::Close(std::optional<raft::Index> settled, Loop::Task done) {
  loop_.Post([this, settled, done = std::move(done)]() mutable {
    const bool all = committed_.load() >= log_.last_index().value;
    if (!fenced_) Check(all || !settled.has_value() ? Mark() : log_.Settle(settled));
    fenced_ = true;  // other members may still send entries, which must not follow the mark
    done();
  });
}

absl::Status LogDriver::Mark() {
  const raft::Index last = log_.last_index();
  commit_awaited_.store(true);
  if (committed_.load() < last.value) return log_.MarkWanted() ? log_.WriteMark() : absl::OkStatus();
  commit_awaited_.store(false);
  return log_.Settle(last);
}

// There is one timer at a time. A busy log prepares the next segment at short intervals, in small steps.
void LogDriver::StartIdleTimer(bool is_busy) {
  if (std::exchange(idle_timer_, true)) return;
  writes_since_timer_ = 0;
  const Duration delay = is_busy ? options_.idle : std::max(options_.idle, idle_at_ - loop_.Now());
  loop_.PostAfter(delay, [this] { OnIdleTimer(); });
}

void LogDriver::OnIdleTimer() {
  idle_timer_ = false;
  const bool is_idle = loop_.Now() >= idle_at_;
  if (fenced_ || (is_idle && !Check(Mark()))) return;
  Prepare();
  if (prepare_wanted_ || !is_idle) StartIdleTimer(prepare_wanted_ || writes_since_timer_ >= kBusyWrites);
}

void LogDriver::Prepare() {
  if (fenced_ || !prepare_wanted_ || room_low_) return;
  const absl::StatusOr<bool> more = log_.Prepare();
  if (Check(more.status())) prepare_wanted_ = *more;
}

void LogDriver::WatchSpace() {
  if (reserve_ != nullptr || store_.space() != nullptr) WatchSpaceAfter(Duration::zero());
}

void LogDriver::WatchSpaceAfter(Duration delay) {
  loop_.PostAfter(delay, [this] {
    if (fenced_) return;
    MeasureSpace();
    PublishRoom();
    WatchSpaceAfter(kTryAgain);
  });
}

void LogDriver::FreeSpace(Loop::Task done) {
  loop_.Post([this, done = std::move(done)]() mutable {
    if (!fenced_ && Check(log_.DropSpares())) {
      MeasureSpace();
      PublishRoom();
    }
    done();
  });
}

void LogDriver::MeasureSpace() {
  const std::shared_ptr<storage::EngineSpace> space = store_.space();
  uint64_t inodes = UINT64_MAX;
  const auto measure = [this, &space, &inodes] {
    if (space == nullptr) return INT64_MAX;
    const storage::EngineSpace::Use use = space->Measure();
    store_bytes_.store(use.file_bytes);
    free_bytes_.store(use.free_bytes < storage::Files::kUnknownFreeBytes ? use.free_bytes : 0);
    inodes = use.free_inodes;
    return use.spare_bytes;
  };
  const int64_t wanted = store_fits_ ? 0 : kSpareBytesAfterLow;
  int64_t spare = measure();
  if (spare < wanted || room_low_) {
    Shrink();
    spare = measure();
  }
  store_fits_ = spare >= wanted;
  lacks_inodes_.store(store_fits_ && inodes < (lacks_inodes_ ? 2 : 1) * storage::EngineSpace::kInodesMin);
  // An appended byte takes space in the log, in the store and in a compaction, and small entries grow.
  unmeasured_bytes_left_ = std::max(spare / 16, kUnmeasuredBytesMin);
  if (!room_low_ || reserve_ == nullptr || !reserve_->space_is_low()) return;
  // The node can work without the reserve, so only a failed sync stops it.
  if (const absl::Status held = reserve_->Hold(); absl::IsAborted(held)) Check(held);
}

void LogDriver::Shrink() {
  const absl::StatusOr<raft::Index> persisted = store_.PersistedApplied();
  const uint64_t held = room_low_ ? kNothingHeld : held_above_.load();
  if (persisted.ok() && !Check(log_.Release({std::min(persisted->value, held)}))) return;
  Check(log_.DropSpares());
}

void LogDriver::PublishRoom() {
  const bool low = !store_fits_ || lacks_inodes_ || (reserve_ != nullptr && reserve_->space_is_low());
  if (low == room_low_.load()) return;
  room_low_.store(low);
  LOG_IF(WARNING, low) << (lacks_inodes_
                               ? "the disk has few or no free inodes: delete files that you do not need (see df -i)"
                               : "the disk is full or nearly full: delete keys and compact, or free other disk space");
  LOG_IF(INFO, !low) << "the disk has free space again";
  events_.on_room_changed();
  if (!low) StartIdleTimer();
}

// A full disk is not a failure: the operation had no effect and is retried later.
bool LogDriver::Check(const absl::Status& status) {
  if (status.ok()) return true;
  if (absl::IsResourceExhausted(status)) return false;
  fenced_ = true;
  LOG(ERROR) << "the log failed, stopping the node: " << status;
  events_.on_fatal("the log failed: " + status.ToString());
  return false;
}

}  // namespace regent::server
