#include "storage/log/log_check.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_format.h"
#include "storage/log/log_scan.h"

namespace regent::storage {
namespace {

class SegmentCheck final : public FileCheck {
 public:
  SegmentCheck(Files& files, std::vector<WrittenSegment> segments) : files_(files), segments_(std::move(segments)) {}

  absl::StatusOr<bool> Step() override {
    if (next_ < segments_.size()) REGENT_RETURN_IF_ERROR(Check(segments_[next_++]));
    return next_ < segments_.size();
  }

 private:
  absl::Status Check(const WrittenSegment& segment) {
    absl::StatusOr<std::unique_ptr<File>> file = files_.Open(segment.path, OpenMode::kExisting);
    if (absl::IsNotFound(file.status())) return absl::DataLossError(segment.path + " is missing");
    REGENT_RETURN_IF_ERROR(file.status());
    (*file)->DropCache();
    const absl::StatusOr<uint64_t> end = ReadableEnd(**file, segment.end);
    if (end.value_or(0) >= segment.end) return absl::OkStatus();
    return absl::DataLossError(
        segment.path + " is damaged" +
        (end.ok() ? " at offset " + std::to_string(*end) : ": " + std::string(end.status().message())));
  }

  static absl::StatusOr<uint64_t> ReadableEnd(File& file, uint64_t end) {
    std::string bytes(kSegmentHeaderBytes, '\0');
    REGENT_ASSIGN_OR_RETURN(const size_t count, file.ReadAt(0, bytes.data(), bytes.size()));
    bytes.resize(count);
    REGENT_ASSIGN_OR_RETURN(const SegmentHeader header, DecodeSegmentHeader(bytes));
    const auto skip = [](const Record&) { return absl::OkStatus(); };
    REGENT_ASSIGN_OR_RETURN(const SegmentScan scan, ScanSegment(file, header, end, skip, LogMutant::kNone));
    return scan.end;
  }

  Files& files_;
  const std::vector<WrittenSegment> segments_;
  size_t next_ = 0;
};

}  // namespace

std::unique_ptr<FileCheck> CheckSegments(Files& files, std::vector<WrittenSegment> segments) {
  return std::make_unique<SegmentCheck>(files, std::move(segments));
}

}  // namespace regent::storage
