#include "storage/log/log_store.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "storage/log/log_check.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_format.h"
#include "storage/log/log_hard_state.h"
#include "storage/log/log_index.h"
#include "storage/log/log_read.h"
#include "storage/log/log_recovery.h"
#include "storage/log/log_writer.h"

namespace regent::storage {
namespace {

// A different seed for every segment and every Open (splitmix64).
uint64_t SegmentSeed(uint64_t seed, uint64_t sequence) {
  uint64_t mixed = seed + sequence * 0x9E3779B97F4A7C15;
  mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
  mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
  return mixed ^ (mixed >> 31);
}

RecordKind KindOf(raft::EntryType type) {
  return type == raft::EntryType::kConfiguration ? RecordKind::kConfiguration : RecordKind::kNormal;
}

// REQUIRES: the next segment is durable under its name.
absl::Status RecordSuccessor(const Segment& segment) {
  REGENT_RETURN_IF_ERROR(WriteReach(*segment.file, segment.header.seed, {.continued = true}));
  return segment.file->SyncData();
}

// `end`: of its batches. A truncated segment has its size again after the next write, but not its header.
bool IsLost(const Segment& segment, const std::string& path, uint64_t end) {
  File& file = *segment.file;
  return !file.IsAt(path) || file.Size().value_or(end) < end || absl::IsDataLoss(ReadSegmentHeader(file, 0).status());
}

class SegmentedLog : public LogStore {
 public:
  SegmentedLog(Files& files, const std::string& directory, LogIdentity identity, LogOptions options)
      : options_(std::move(options)),
        identity_(identity),
        files_(files),
        folder_(files, directory, options_),
        hard_state_(files, directory, identity, options_.mutant),
        writer_(options_) {}

  absl::Status Recover(RecoveredLog* recovered);

  absl::Status Append(std::span<const raft::Entry> entries) override;
  absl::Status SaveHardState(const raft::HardState& state) override;
  absl::StatusOr<std::vector<raft::Entry>> Read(raft::Index from, size_t bytes_max) override;
  absl::Status Release(raft::Index through) override;
  absl::Status DropSpares() override { return failed_.ok() ? Fence(folder_.DropSpares()) : failed_; }
  absl::Status Reset(raft::Index base_index, raft::Term base_term) override;
  bool MarkWanted() const override { return writer_.entries_unmarked(); }
  absl::Status WriteMark() override;
  absl::Status Settle(std::optional<raft::Index> through) override;
  absl::StatusOr<bool> Prepare() override;
  std::unique_ptr<FileCheck> Check() override;
  absl::StatusOr<bool> MendHardState() override;
  absl::Status RenameSegments() override;
  std::string FindLostSegment() override;
  absl::Status ReplaceLostSegments(raft::Index flushed) override;
  raft::Index base_index() const override { return {index_.base_index()}; }
  raft::Index last_index() const override { return {index_.last_index()}; }
  uint64_t bytes_on_disk() const override;

 private:
  absl::Status CreateFirstSegment();
  absl::Status MakeDurable(const LogRecovery& found);
  absl::Status EnsureFits(uint64_t batch_bytes);
  absl::Status Roll();
  absl::Status CreateSegment(const SegmentHeader& header);
  absl::Status RetireReleased(uint64_t through);
  uint64_t EndOf(uint64_t sequence) const;  // of the batches in a segment

  // Remembers the first error other than a full disk. From then on every call fails with it.
  absl::Status Fence(absl::Status status) {
    if (!status.ok() && !absl::IsResourceExhausted(status) && failed_.ok()) failed_ = status;
    return status;
  }

  const LogOptions options_;
  const LogIdentity identity_;
  Files& files_;
  LogFolder folder_;
  HardStateFiles hard_state_;
  LogWriter writer_;
  LogIndex index_;
  std::map<uint64_t, Segment> segments_;  // by sequence, contiguous; the writer is at the end of the last one
  std::vector<uint64_t> strays_;          // removed by the first Release, when the owner has checked log and store
  uint64_t newest_lost_ = 0;              // the sequence that FindLostSegment has found
  absl::Status failed_;
};

absl::Status SegmentedLog::Recover(RecoveredLog* recovered) {
  REGENT_ASSIGN_OR_RETURN(const LogFolderContent content, folder_.List());
  for (const std::string& name : content.others) recovered->notes.push_back("unknown file in the log folder: " + name);
  const bool exists = !content.segments.empty();
  LogRecovery found;
  if (exists) {
    REGENT_RETURN_IF_ERROR(RecoverLog(folder_, content.segments, identity_, options_.mutant, &found));
  }
  REGENT_ASSIGN_OR_RETURN(const std::optional<raft::HardState> state,
                          hard_state_.Load(exists ? HardStateFiles::Log::kPresent : HardStateFiles::Log::kMissing));
  if (!exists && state && *state != raft::HardState{}) {
    return absl::DataLossError("all segments of the log are missing: term and vote exist, but " + folder_.PathOf(1) +
                               " and its successors do not");
  }

  // No file has been changed up to this point.
  REGENT_RETURN_IF_ERROR(hard_state_.Repair());
  if (!hard_state_.damage().empty())
    recovered->notes.push_back("repaired from the other copy: " + hard_state_.damage());
  recovered->hard_state = state.value_or(raft::HardState{});
  recovered->created = !exists;
  if (!exists) return CreateFirstSegment();
  REGENT_RETURN_IF_ERROR(MakeDurable(found));
  if (found.tail.torn_bytes > 0) {
    recovered->torn_bytes = found.tail.torn_bytes;
    recovered->torn_where =
        folder_.PathOf(found.segments.rbegin()->first) + " at offset " + std::to_string(found.newest().end);
  }
  recovered->base_index = {found.index.base_index()};
  recovered->base_term = {found.index.base_term()};
  recovered->last_index = {found.index.last_index()};
  recovered->last_term = {found.index.last_term()};
  recovered->terms = found.outline.terms();
  recovered->configurations = found.outline.configurations();
  if (found.newest().settled.has_value()) recovered->settled = raft::Index{*found.newest().settled};
  index_ = std::move(found.index);
  segments_ = std::move(found.segments);
  strays_ = std::move(found.strays);
  return absl::OkStatus();
}

absl::Status SegmentedLog::CreateFirstSegment() {
  index_.BeginAtFirstEntry(1);
  return CreateSegment({.identity = identity_, .sequence = 1, .seed = SegmentSeed(options_.seed, 1)});
}

// If only the process died, the data that was read may exist only in the page cache, so it is synced. The torn tail is
// overwritten with zeroes, so that it can never be mistaken for a part of later batches.
absl::Status SegmentedLog::MakeDurable(const LogRecovery& found) {
  const Segment& newest = found.segments.rbegin()->second;
  if (found.tail.zero_end > found.newest().end) {
    REGENT_RETURN_IF_ERROR(WriteZeroes(*newest.file, found.newest().end, found.tail.zero_end));
  }
  if (!PLANTED(options_.mutant == LogMutant::kOpenWithoutSync)) {
    for (const auto& [sequence, segment] : found.segments) REGENT_RETURN_IF_ERROR(segment.file->SyncData());
    REGENT_RETURN_IF_ERROR(folder_.Sync());
  }
  // A crash may have interrupted Roll.
  if (found.segments.size() > 1) REGENT_RETURN_IF_ERROR(RecordSuccessor(found.segments.at(newest.header.sequence - 1)));
  REGENT_ASSIGN_OR_RETURN(const uint64_t file_bytes, newest.file->Size());
  writer_.ContinueAt({.file = newest.file.get(),
                      .sequence = newest.header.sequence,
                      .seed = newest.header.seed,
                      .end = found.newest().end,
                      .checksum = found.newest().checksum,
                      .file_bytes = file_bytes,
                      .entries_unmarked = !found.newest().ends_in_mark,
                      .settled = found.newest().settled});
  return absl::OkStatus();
}

absl::Status SegmentedLog::Append(std::span<const raft::Entry> entries) {
  if (!failed_.ok()) return failed_;
  if (entries.empty()) return absl::OkStatus();
  const uint64_t first = entries.front().index.value;
  CHECK_GT(first, index_.base_index()) << "the base of the log is released";
  CHECK_LE(first, index_.last_index() + 1) << "entries are missing";

  uint64_t batch_bytes = kBatchHeaderBytes;
  for (const raft::Entry& entry : entries) batch_bytes += RecordBytes(std::string_view(entry.data).size());
  REGENT_RETURN_IF_ERROR(Fence(EnsureFits(batch_bytes)));

  writer_.Begin();
  uint64_t offset = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    const raft::Entry& entry = entries[i];
    CHECK_EQ(entry.index.value, first + i) << "entries are not contiguous";
    const uint64_t at = writer_.Add(KindOf(entry.type), entry.term.value, entry.index.value, entry.data);
    if (i == 0) offset = at;
  }
  const auto sequence = static_cast<uint32_t>(writer_.position().sequence);
  REGENT_RETURN_IF_ERROR(Fence(writer_.Commit()));
  for (const raft::Entry& entry : entries) {
    const std::string_view data = entry.data;
    const absl::Status added =
        index_.AddEntry(entry.index.value, entry.term.value,
                        {.sequence = sequence, .payload_bytes = static_cast<uint32_t>(data.size()), .offset = offset});
    CHECK(added.ok()) << added;
    offset += RecordBytes(data.size());
  }
  return absl::OkStatus();
}

absl::Status SegmentedLog::SaveHardState(const raft::HardState& state) {
  if (!failed_.ok()) return failed_;
  absl::Status saved = hard_state_.Save(state);
  if (absl::IsResourceExhausted(saved) && options_.make_room && options_.make_room()) saved = hard_state_.Save(state);
  return Fence(std::move(saved));
}

absl::Status SegmentedLog::EnsureFits(uint64_t batch_bytes) {
  return writer_.Fits(batch_bytes) ? absl::OkStatus() : Roll();
}

absl::Status SegmentedLog::Roll() {
  const LogPosition end = writer_.position();
  const SegmentHeader header{.identity = identity_,
                             .sequence = end.sequence + 1,
                             .seed = SegmentSeed(options_.seed, end.sequence + 1),
                             .previous_end = end.offset,
                             .previous_checksum = writer_.checksum()};
  absl::Status created = CreateSegment(header);
  if (absl::IsResourceExhausted(created) && options_.make_room && options_.make_room()) created = CreateSegment(header);
  REGENT_RETURN_IF_ERROR(created);
  return RecordSuccessor(segments_.at(end.sequence));
}

absl::Status SegmentedLog::CreateSegment(const SegmentHeader& header) {
  REGENT_ASSIGN_OR_RETURN(Segment segment, folder_.CreateSegment(header));
  REGENT_ASSIGN_OR_RETURN(const uint64_t file_bytes, segment.file->Size());
  writer_.ContinueAt({.file = segment.file.get(),
                      .sequence = segment.header.sequence,
                      .seed = segment.header.seed,
                      .checksum = segment.header.checksum,
                      .file_bytes = file_bytes});
  segments_.emplace(header.sequence, std::move(segment));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<raft::Entry>> SegmentedLog::Read(raft::Index from, size_t bytes_max) {
  if (!failed_.ok()) return failed_;
  if (from.value <= index_.base_index()) {
    return absl::NotFoundError("the log begins after index " + std::to_string(index_.base_index()));
  }
  if (from.value > index_.last_index()) {
    return absl::OutOfRangeError("the log ends at index " + std::to_string(index_.last_index()));
  }
  return ReadEntries(segments_, index_, from.value, bytes_max, options_.mutant);
}

absl::Status SegmentedLog::Release(raft::Index through) {
  if (!failed_.ok()) return failed_;
  for (; !strays_.empty(); strays_.erase(strays_.begin())) {
    REGENT_ASSIGN_OR_RETURN(std::unique_ptr<File> file, folder_.OpenSegment(strays_.front()));
    REGENT_RETURN_IF_ERROR(Fence(folder_.Retire(strays_.front(), std::move(file))));
  }
  return Fence(RetireReleased(through.value));
}

// The oldest segment can be removed if the remaining ones still define the base: by a base record, or by a live entry
// that is itself released and becomes the base.
absl::Status SegmentedLog::RetireReleased(uint64_t through) {
  while (segments_.size() > 1) {
    const uint64_t oldest = segments_.begin()->first;
    if (index_.base_sequence() <= oldest) {
      const std::optional<uint64_t> first_behind = index_.FirstIndexBehind(oldest);
      if (!first_behind || *first_behind > through) break;
      index_.MoveBase(*first_behind);
    }
    std::unique_ptr<File> file = std::move(segments_.begin()->second.file);
    segments_.erase(segments_.begin());
    REGENT_RETURN_IF_ERROR(folder_.Retire(oldest, std::move(file)));
  }
  return absl::OkStatus();
}

absl::Status SegmentedLog::Reset(raft::Index base_index, raft::Term base_term) {
  if (!failed_.ok()) return failed_;
  REGENT_RETURN_IF_ERROR(Fence(EnsureFits(kBatchHeaderBytes + RecordBytes(0))));
  writer_.Begin();
  writer_.Add(RecordKind::kBase, base_term.value, base_index.value, {});
  const uint64_t sequence = writer_.position().sequence;
  REGENT_RETURN_IF_ERROR(Fence(writer_.Commit()));
  index_.SetBase(base_index.value, base_term.value, sequence);
  return Fence(RetireReleased(base_index.value));
}

absl::Status SegmentedLog::WriteMark() {
  if (!failed_.ok()) return failed_;
  if (!MarkWanted()) return absl::OkStatus();
  // A new segment needs no mark: its header records that the previous one was synced.
  if (!writer_.Fits(writer_.MarkBytes())) return Fence(Roll());
  return Fence(writer_.WriteMark(std::nullopt));
}

absl::Status SegmentedLog::Settle(std::optional<raft::Index> through) {
  if (!failed_.ok()) return failed_;
  std::optional<uint64_t> settled;
  if (through.has_value()) settled = through->value;
  if (settled == writer_.settled()) return absl::OkStatus();
  if (!writer_.Fits(writer_.MarkBytes())) REGENT_RETURN_IF_ERROR(Fence(Roll()));
  return Fence(writer_.WriteMark(settled));
}

absl::StatusOr<bool> SegmentedLog::Prepare() {
  if (!failed_.ok()) return failed_;
  absl::StatusOr<bool> more = writer_.FillAhead();
  if (more.ok() && !*more && writer_.position().offset > options_.segment_bytes / 2) more = folder_.PrepareSpare();
  // A full disk is not an error here; the next append reports it.
  if (absl::IsResourceExhausted(more.status())) return false;
  if (!more.ok()) failed_ = more.status();
  return more;
}

std::unique_ptr<FileCheck> SegmentedLog::Check() {
  std::vector<WrittenSegment> written;
  for (const auto& [sequence, segment] : segments_) written.push_back({folder_.PathOf(sequence), EndOf(sequence)});
  return CheckSegments(files_, std::move(written));
}

uint64_t SegmentedLog::EndOf(uint64_t sequence) const {
  const auto next = segments_.find(sequence + 1);
  return next == segments_.end() ? writer_.position().offset : next->second.header.previous_end;
}

absl::Status SegmentedLog::RenameSegments() {
  if (!failed_.ok()) return failed_;
  for (auto& [sequence, segment] : segments_) {
    absl::StatusOr<std::unique_ptr<File>> renamed = folder_.Rename(sequence);
    if (!renamed.ok()) return Fence(renamed.status());
    if (*renamed == nullptr) continue;
    segment.file = *std::move(renamed);
    if (sequence == writer_.position().sequence) writer_.UseFile(segment.file.get());
  }
  return Fence(folder_.Sync());
}

std::string SegmentedLog::FindLostSegment() {
  for (const auto& [sequence, segment] : segments_) {
    if (sequence > newest_lost_ && IsLost(segment, folder_.PathOf(sequence), EndOf(sequence))) newest_lost_ = sequence;
  }
  return segments_.contains(newest_lost_) ? folder_.PathOf(newest_lost_) : "";
}

absl::Status SegmentedLog::ReplaceLostSegments(raft::Index flushed) {
  if (!failed_.ok() || !segments_.contains(newest_lost_)) return failed_;
  REGENT_RETURN_IF_ERROR(Fence(hard_state_.Mend().status()));
  if (writer_.position().sequence == newest_lost_) REGENT_RETURN_IF_ERROR(Fence(Roll()));
  // An idle log has no later entry that could become its base.
  return flushed == last_index() ? Reset(flushed, {index_.last_term()}) : Release(flushed);
}

absl::StatusOr<bool> SegmentedLog::MendHardState() {
  if (!failed_.ok()) return failed_;
  return hard_state_.Mend();
}

uint64_t SegmentedLog::bytes_on_disk() const {
  uint64_t bytes = folder_.spare_bytes();
  for (const auto& [sequence, segment] : segments_) {
    const absl::StatusOr<uint64_t> size = segment.file->Size();
    if (size.ok()) bytes += *size;
  }
  return bytes;
}

}  // namespace

absl::StatusOr<std::unique_ptr<LogStore>> LogStore::Open(Files& files, const std::string& directory,
                                                         LogIdentity identity, LogOptions options,
                                                         RecoveredLog* recovered) {
  CHECK_GT(options.segment_bytes, 2 * kSegmentHeaderBytes);
  *recovered = RecoveredLog{};
  auto log = std::make_unique<SegmentedLog>(files, directory, identity, std::move(options));
  REGENT_RETURN_IF_ERROR(log->Recover(recovered));
  return log;
}

}  // namespace regent::storage
