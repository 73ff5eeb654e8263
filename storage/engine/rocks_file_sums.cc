#include "storage/engine/rocks_file_sums.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace regent::storage {

namespace {

// Tables and blob files share one sequence of numbers.
std::array<std::string, 2> NamesOfNumber(uint64_t number) {
  const std::string stem = absl::StrCat(absl::Dec(number, absl::kZeroPad6));
  return {stem + ".blob", stem + ".sst"};
}

bool HasChecksum(const FileCrcs& files, uint64_t number, const std::string& checksum) {
  return std::ranges::any_of(NamesOfNumber(number), [&](const std::string& name) {
    const auto found = files.find(name);
    return found != files.end() &&
           absl::StrCat(absl::Hex(found->second, absl::kZeroPad8)) == absl::BytesToHexString(checksum);
  });
}

}  // namespace

FileSums::FileSums(rocksdb::DB& db, const FileCrcs& written) : directory_(db.GetName()) {
  const std::unique_ptr<rocksdb::FileChecksumList> list(rocksdb::NewFileChecksumList());
  std::vector<std::string> methods;
  is_listed_ = db.GetLiveFilesChecksumInfo(list.get()).ok() &&
               list->GetAllFileChecksums(&numbers_, &checksums_, &methods).ok() &&
               std::all_of(methods.begin(), methods.end(), [](const std::string& method) {
                 return method == rocksdb::kStandardDbFileChecksumFuncName;
               });
  for (size_t i = is_listed_ ? numbers_.size() : 0; i-- > 0;) {
    if (!HasChecksum(written, numbers_[i], checksums_[i])) continue;
    numbers_.erase(numbers_.begin() + static_cast<std::ptrdiff_t>(i));
    checksums_.erase(checksums_.begin() + static_cast<std::ptrdiff_t>(i));
  }
}

FileSums::Result FileSums::Step(size_t bytes_max) {
  const Result result = Read(bytes_max);
  if (result == Result::kUnproven) EvictRest();
  return result;
}

FileSums::Result FileSums::Read(size_t bytes_max) {
  constexpr size_t kAlignment = 64 << 10;
  if (!is_listed_) return Result::kUnproven;
  if (numbers_.empty()) return Result::kIntact;
  if (file_ < 0 && !OpenLast()) return Result::kUnproven;
  buffer_.resize(bytes_max + kAlignment);
  void* aligned = buffer_.data();
  size_t room = buffer_.size();
  std::align(kAlignment, bytes_max, aligned, room);
  const auto read = [&] { return TEMP_FAILURE_RETRY(::pread(file_, aligned, bytes_max, static_cast<off_t>(offset_))); };
  ssize_t count = read();
  if (count < 0 && errno == EINVAL && ::fcntl(file_, F_SETFL, 0) == 0) count = read();  // another alignment
  if (count < 0) return Result::kUnproven;
  sum_->Update(static_cast<const char*>(aligned), static_cast<size_t>(count));
  offset_ += static_cast<uint64_t>(count);
  if (static_cast<size_t>(count) == bytes_max) return Result::kOpen;
  sum_->Finalize();
  if (sum_->GetChecksum() != checksums_.back()) {
    LOG(WARNING) << path_ << " has changed since it was written; every row is now read to see if data is damaged";
    return Result::kUnproven;
  }
  Close();
  numbers_.pop_back();
  checksums_.pop_back();
  return Result::kOpen;
}

bool FileSums::OpenLast() {
  sum_ = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  for (const std::string& name : NamesOfNumber(numbers_.back())) {
    path_ = absl::StrCat(directory_, "/", name);
    file_ = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    if (file_ < 0) continue;
    if (::fcntl(file_, F_SETFL, O_DIRECT) != 0) ::posix_fadvise(file_, 0, 0, POSIX_FADV_DONTNEED);
    offset_ = 0;
    return true;
  }
  return false;
}

void FileSums::Close() {
  if (file_ >= 0) ::close(std::exchange(file_, -1));
}

// So that the check of the rows reads the disk, too.
void FileSums::EvictRest() {
  for (Close(); !numbers_.empty(); numbers_.pop_back()) {
    if (OpenLast()) ::posix_fadvise(file_, 0, 0, POSIX_FADV_DONTNEED);
    Close();
  }
}

}  // namespace regent::storage
