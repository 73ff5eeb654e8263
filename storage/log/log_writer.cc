#include "storage/log/log_writer.h"

#include <algorithm>
#include <string>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "storage/log/log_folder.h"

namespace regent::storage {
namespace {

constexpr uint64_t kBroughtAlongBytes = 256 << 10;

}  // namespace

uint64_t LogWriter::Add(RecordKind kind, uint64_t term, uint64_t index, std::string_view payload) {
  const uint64_t offset = at_.end + encoder_.bytes();
  encoder_.Add(kind, term, index, payload);
  return offset;
}

// A batch that follows a mark is probably followed by one, too. That mark then needs no filler batch, which would write this
// page a second time.
void LogWriter::FillPageAfterMark() {
  const uint64_t end = at_.end + encoder_.bytes();
  const uint64_t room = ZeroesInPageAfter(end);
  const bool follows_mark = !at_.entries_unmarked && at_.end > kSegmentHeaderBytes;
  if (!follows_mark || room < kSectorBytes || end + room > options_.segment_bytes) return;
  encoder_.Add(RecordKind::kFiller, 0, 0, std::string(room - kRecordHeaderBytes, '\0'));
}

absl::Status LogWriter::Commit() {
  FillPageAfterMark();
  const uint64_t bytes = encoder_.Finish(position(), at_.checksum).size();
  const uint64_t zeroes = ZeroesInPageAfter(at_.end + bytes);
  REGENT_RETURN_IF_ERROR(WriteAndSync(encoder_.FinishedAndZeroes(zeroes), zeroes));
  at_.end += bytes;
  at_.checksum = encoder_.checksum();
  at_.entries_unmarked = true;
  at_.settled.reset();
  return absl::OkStatus();
}

uint64_t LogWriter::ZeroesInPageAfter(uint64_t end) const {
  const uint64_t page_end = (end + kPageBytes - 1) / kPageBytes * kPageBytes;
  return page_end <= at_.file_bytes ? page_end - end : 0;
}

uint64_t LogWriter::FillerBytes() const { return (kPageBytes - at_.end % kPageBytes) % kPageBytes; }

uint64_t LogWriter::MarkBytes() const {
  return FillerBytes() + PaddedBatchBytes(kBatchHeaderBytes + kRecordHeaderBytes);
}

absl::Status LogWriter::WriteMark(std::optional<uint64_t> settled) {
  const LogPosition durable = position();
  const uint64_t filler_bytes = FillerBytes();
  uint32_t previous = at_.checksum;
  std::string mark;
  if (filler_bytes > 0) {
    encoder_.Begin(at_.seed, durable);
    encoder_.Add(RecordKind::kFiller, 0, 0, std::string(filler_bytes - kBatchHeaderBytes - kRecordHeaderBytes, '\0'));
    mark = encoder_.Finish(durable, previous);
    previous = encoder_.checksum();
  }
  CHECK_EQ(mark.size(), filler_bytes);
  encoder_.Begin(at_.seed, {.sequence = at_.sequence, .offset = at_.end + filler_bytes});
  if (settled.has_value()) encoder_.Add(RecordKind::kFiller, 0, *settled, {});
  mark += encoder_.Finish(durable, previous);
  REGENT_RETURN_IF_ERROR(WriteAndSync(mark));
  at_.end += mark.size();
  at_.checksum = encoder_.checksum();
  at_.entries_unmarked = false;
  at_.settled = settled;
  return absl::OkStatus();
}

absl::Status LogWriter::WriteAndSync(std::string_view bytes, uint64_t zeroes) {
  const auto now = [this] { return options_.now ? options_.now() : std::chrono::steady_clock::time_point(); };
  const auto begun = now();
  REGENT_RETURN_IF_ERROR(RecordReach(at_.end + bytes.size()));
  absl::Status written = at_.file->WriteAt(at_.end, bytes);
  if (absl::IsResourceExhausted(written) && options_.make_room && options_.make_room()) {
    written = at_.file->WriteAt(at_.end, bytes);
  }
  // If the disk became full, a part of the batch may remain after the end of the log. The next batch overwrites it, or
  // begins a new segment, whose header says where this one ends. After a crash it is a torn tail.
  REGENT_RETURN_IF_ERROR(written);
  REGENT_RETURN_IF_ERROR(BringZeroesAlong(at_.end + bytes.size()));

  if (PLANTED(options_.mutant == LogMutant::kAppendWithoutSync)) return absl::OkStatus();
  const auto start = now();
  if (options_.on_write) options_.on_write(start - begun);
  REGENT_RETURN_IF_ERROR(at_.file->SyncData());
  if (options_.on_sync) options_.on_sync(now() - start, bytes.size() - zeroes);
  return absl::OkStatus();
}

absl::Status LogWriter::RecordReach(uint64_t end) {
  const bool outgrown = end > reach_.file_bytes && at_.file_bytes > reach_.file_bytes;
  if (!outgrown && at_.end < reach_.end + kReachStepBytes) return absl::OkStatus();
  reach_ = {.end = at_.end, .file_bytes = at_.file_bytes};
  return WriteReach(*at_.file, at_.seed, reach_);
}

absl::Status LogWriter::BringZeroesAlong(uint64_t end) {
  if (end <= at_.file_bytes) return absl::OkStatus();
  at_.file_bytes = end;
  const uint64_t wanted = std::min(options_.segment_bytes, end + std::min(options_.prefill_bytes, kBroughtAlongBytes));
  if (wanted <= end) return absl::OkStatus();
  const absl::Status status = WriteZeroes(*at_.file, end, wanted);
  if (status.ok()) at_.file_bytes = wanted;
  return absl::IsResourceExhausted(status) ? absl::OkStatus() : status;
}

absl::StatusOr<bool> LogWriter::FillAhead() {
  const uint64_t wanted = std::min(options_.segment_bytes, at_.end + options_.prefill_bytes);
  const uint64_t step = std::min(kFillStepBytes, std::max<uint64_t>(options_.prefill_bytes / 2, 1));
  // Fill only in whole steps, so that small advances of the log do not each cost a sync.
  if (at_.file_bytes >= wanted || (wanted - at_.file_bytes < step && wanted < options_.segment_bytes)) return false;
  const uint64_t end = std::min(wanted, at_.file_bytes + step);
  REGENT_RETURN_IF_ERROR(WriteZeroes(*at_.file, at_.file_bytes, end));
  REGENT_RETURN_IF_ERROR(at_.file->SyncData());
  at_.file_bytes = end;
  return end < wanted;
}

}  // namespace regent::storage
