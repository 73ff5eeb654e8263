#include "storage/etcd_file/sorted_rows.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "api/contract/free_memory.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/disk/row_reader.h"

namespace regent::storage {
namespace {

constexpr size_t kWriteBytes = 64 << 10;  // syncs of the log wait for one such write at most
constexpr size_t kReadBytesMin = 4 << 10;
constexpr size_t kVarintBytesMax = 10;

// Reads a part of the file in order, through a buffer, or a part of a string.
class PartReader {
 public:
  PartReader(File& file, uint64_t begin, uint64_t end, size_t buffer_bytes)
      : file_(&file), next_(begin), end_(end), buffer_bytes_(buffer_bytes) {}
  explicit PartReader(std::string_view bytes) : available_(bytes) {}

  // The next bytes: `size` of them, or more, or fewer at the end of the part. Valid until the next call.
  absl::StatusOr<std::string_view> Peek(size_t size) {
    if (available_.size() >= size || next_ == end_) return available_;
    std::string buffer(available_);
    const size_t kept = buffer.size();
    const size_t more = std::min<uint64_t>(std::max(buffer_bytes_, size) - kept, end_ - next_);
    buffer.resize(kept + more);
    REGENT_ASSIGN_OR_RETURN(const size_t read, file_->ReadAt(next_, buffer.data() + kept, more));
    if (read != more) return absl::DataLossError("the temporary file " + file_->path() + " is too short");
    next_ += more;
    buffer_ = std::move(buffer);
    available_ = buffer_;
    return available_;
  }
  void Skip(size_t size) { available_.remove_prefix(size); }

 private:
  File* file_ = nullptr;
  uint64_t next_ = 0;
  uint64_t end_ = 0;
  size_t buffer_bytes_ = 0;
  std::string buffer_;
  std::string_view available_;
};

// Reads one run.
class RunCursor {
 public:
  RunCursor(PartReader headers, PartReader values) : headers_(std::move(headers)), values_(std::move(values)) {}

  absl::StatusOr<bool> Next() {
    REGENT_ASSIGN_OR_RETURN(std::string_view bytes, headers_.Peek(kVarintBytesMax));
    if (bytes.empty()) return false;
    RowReader sizes(bytes);
    const uint64_t key_bytes = sizes.Varint();
    headers_.Skip(bytes.size() - sizes.rest().size());
    REGENT_ASSIGN_OR_RETURN(bytes, headers_.Peek(key_bytes + kVarintBytesMax));
    key_.assign(bytes.substr(0, key_bytes));
    RowReader rest(bytes.substr(std::min<size_t>(key_bytes, bytes.size())));
    value_bytes_ = rest.Varint();
    if (sizes.malformed() || rest.malformed()) return absl::DataLossError("a temporary file is damaged");
    headers_.Skip(bytes.size() - rest.rest().size());
    return true;
  }
  // Reads the value of the current row. Call it once for each row, or for none.
  absl::StatusOr<std::string_view> Value() {
    REGENT_ASSIGN_OR_RETURN(const std::string_view bytes, values_.Peek(value_bytes_));
    if (bytes.size() < value_bytes_) return absl::DataLossError("a temporary file is damaged");
    values_.Skip(value_bytes_);
    return bytes.substr(0, value_bytes_);
  }

  const std::string& key() const { return key_; }
  uint64_t value_bytes() const { return value_bytes_; }

 private:
  PartReader headers_;
  PartReader values_;
  std::string key_;
  uint64_t value_bytes_ = 0;
};

}  // namespace

class SortedRows::Merge final : public RowCursor {
 public:
  Merge(const SortedRows& rows, Values values) : values_(values) {
    const size_t buffer =
        std::max(rows.options_.read_bytes / 2 / std::max<size_t>(rows.runs_.size(), 1), kReadBytesMin);
    for (const Run& run : rows.runs_) {
      if (rows.file_ != nullptr) {
        runs_.emplace_back(PartReader(*rows.file_, run.headers, run.values, buffer),
                           PartReader(*rows.file_, run.values, run.end, buffer));
      } else {
        const std::string_view bytes = rows.bytes_;
        runs_.emplace_back(PartReader(bytes.substr(run.headers, run.values - run.headers)),
                           PartReader(bytes.substr(run.values, run.end - run.values)));
      }
    }
  }

  absl::StatusOr<bool> Next() override {
    if (!std::exchange(begun_, true)) {
      for (size_t run = 0; run < runs_.size(); ++run) REGENT_RETURN_IF_ERROR(Advance(run));
    } else {
      const size_t run = heap_.back();
      heap_.pop_back();
      REGENT_RETURN_IF_ERROR(Advance(run));
    }
    if (heap_.empty()) return false;
    std::pop_heap(heap_.begin(), heap_.end(), After());  // the smallest key is now at the back
    RunCursor& first = runs_[heap_.back()];
    if (values_ == Values::kWhole) {
      REGENT_ASSIGN_OR_RETURN(value_, first.Value());
    }
    return true;
  }
  std::string_view key() const override { return runs_[heap_.back()].key(); }
  std::string_view value() const override { return value_; }
  uint64_t value_bytes() const override { return runs_[heap_.back()].value_bytes(); }

 private:
  struct Later {
    const std::vector<RunCursor>& runs;
    bool operator()(size_t a, size_t b) const { return runs[a].key() > runs[b].key(); }
  };
  Later After() const { return {runs_}; }

  absl::Status Advance(size_t run) {
    REGENT_ASSIGN_OR_RETURN(const bool more, runs_[run].Next());
    if (!more) return absl::OkStatus();
    heap_.push_back(run);
    std::push_heap(heap_.begin(), heap_.end(), After());
    return absl::OkStatus();
  }

  const Values values_;
  std::vector<RunCursor> runs_;
  std::vector<size_t> heap_;  // runs with rows left; between calls, the run of the current row is at the back
  std::string_view value_;
  bool begun_ = false;
};

SortedRows::SortedRows(Files& files, std::string path, const Options& options)
    : files_(files), path_(std::move(path)), options_(options) {}

SortedRows::~SortedRows() = default;

absl::Status SortedRows::Add(std::string_view key, std::string_view value) {
  if (value.size() > std::numeric_limits<uint32_t>::max()) return absl::InvalidArgumentError("a value exceeds 4 GiB");
  const size_t more = key.size() + value.size();
  if (!rows_.empty() && bytes_.size() + more + rows_.size() * sizeof(Row) > options_.run_bytes) {
    REGENT_RETURN_IF_ERROR(WriteRun());
  }
  // Growing by doubling would need three times the memory of a run.
  if (rows_.size() == 1) bytes_.reserve(options_.run_bytes);
  rows_.push_back({.offset = bytes_.size(),
                   .key_bytes = static_cast<uint32_t>(key.size()),
                   .value_bytes = static_cast<uint32_t>(value.size())});
  bytes_.append(key).append(value);
  ++count_;
  return absl::OkStatus();
}

void SortedRows::SortRun() {
  std::sort(rows_.begin(), rows_.end(), [this](const Row& a, const Row& b) { return KeyOf(a) < KeyOf(b); });
}

absl::Status SortedRows::Finish() {
  if (file_ != nullptr) {
    if (!rows_.empty()) REGENT_RETURN_IF_ERROR(WriteRun());
    FreeMemory(bytes_);
    FreeMemory(rows_);
    return absl::OkStatus();
  }
  SortRun();
  std::string run;
  run.reserve(bytes_.size() + rows_.size() * 2 * sizeof(uint32_t));
  for (const Row& row : rows_) {
    api::AppendVarint(run, row.key_bytes);
    run.append(KeyOf(row));
    api::AppendVarint(run, row.value_bytes);
  }
  const uint64_t values = run.size();
  for (const Row& row : rows_) run.append(bytes_, row.offset + row.key_bytes, row.value_bytes);
  runs_ = {{.headers = 0, .values = values, .end = run.size()}};
  bytes_ = std::move(run);
  FreeMemory(rows_);
  return absl::OkStatus();
}

absl::Status SortedRows::OpenFile() {
  REGENT_ASSIGN_OR_RETURN(const bool left_over, files_.Exists(path_));
  if (left_over) REGENT_RETURN_IF_ERROR(files_.Remove(path_));
  REGENT_ASSIGN_OR_RETURN(file_, files_.Open(path_, OpenMode::kCreateNew));
  return files_.Remove(path_);
}

absl::Status SortedRows::WriteRun() {
  if (file_ == nullptr) REGENT_RETURN_IF_ERROR(OpenFile());
  REGENT_ASSIGN_OR_RETURN(const uint64_t free, files_.FreeBytes(path_.substr(0, path_.rfind('/'))));
  if (free < options_.free_bytes_min + bytes_.size()) {
    return absl::ResourceExhaustedError("the disk has too little free space for the temporary file " + path_);
  }
  SortRun();
  Run run{.headers = file_bytes_};
  std::string part;
  for (const Row& row : rows_) {
    api::AppendVarint(part, row.key_bytes);
    part.append(KeyOf(row));
    api::AppendVarint(part, row.value_bytes);
    REGENT_RETURN_IF_ERROR(WritePart(part, kWriteBytes));
  }
  REGENT_RETURN_IF_ERROR(WritePart(part, 1));
  run.values = file_bytes_;
  for (const Row& row : rows_) {
    part.append(bytes_, row.offset + row.key_bytes, row.value_bytes);
    REGENT_RETURN_IF_ERROR(WritePart(part, kWriteBytes));
  }
  REGENT_RETURN_IF_ERROR(WritePart(part, 1));
  run.end = file_bytes_;
  runs_.push_back(run);
  rows_.clear();
  bytes_.clear();
  return absl::OkStatus();
}

// Writes and empties `part` if it has at least `bytes_min` bytes.
absl::Status SortedRows::WritePart(std::string& part, size_t bytes_min) {
  if (part.size() < bytes_min) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(file_->WriteAt(file_bytes_, part));
  REGENT_RETURN_IF_ERROR(file_->AwaitWriteback(file_bytes_, part.size()));
  file_bytes_ += part.size();
  part.clear();
  return absl::OkStatus();
}

bool SortedRows::Free(uint64_t bytes_max) {
  FreeMemory(bytes_);
  FreeMemory(rows_);
  file_bytes_ -= std::min(file_bytes_, bytes_max);
  return file_ != nullptr && file_->Truncate(file_bytes_).ok() && file_bytes_ > 0;
}

std::unique_ptr<RowCursor> SortedRows::Read(RowCursor::Values values) const {
  CHECK(!runs_.empty()) << "the rows are not sorted yet";
  return std::make_unique<Merge>(*this, values);
}

}  // namespace regent::storage
