#include "storage/engine/rocks_file_sums.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "rocksdb/env.h"

namespace regent::storage {

FileSums::FileSums(rocksdb::DB& db) : directory_(db.GetName()) {
  const std::unique_ptr<rocksdb::FileChecksumList> list(rocksdb::NewFileChecksumList());
  std::vector<std::string> methods;
  is_listed_ = db.GetLiveFilesChecksumInfo(list.get()).ok() &&
               list->GetAllFileChecksums(&numbers_, &checksums_, &methods).ok() &&
               std::all_of(methods.begin(), methods.end(), [](const std::string& method) {
                 return method == rocksdb::kStandardDbFileChecksumFuncName;
               });
}

FileSums::Verdict FileSums::Step(size_t bytes_max) {
  if (!is_listed_) return Verdict::kUnproven;
  if (numbers_.empty()) return Verdict::kIntact;
  if (file_ == nullptr && !OpenLast()) return Verdict::kUnproven;
  buffer_.resize(bytes_max);
  rocksdb::Slice read;
  if (!file_->Read(bytes_max, &read, buffer_.data()).ok()) return Verdict::kUnproven;
  sum_->Update(read.data(), read.size());
  if (read.size() == bytes_max) return Verdict::kOpen;
  sum_->Finalize();
  if (sum_->GetChecksum() != checksums_.back()) {
    LOG(WARNING) << path_ << " has changed since it was written; every row is now read to see if data is damaged";
    return Verdict::kUnproven;
  }
  file_ = nullptr;
  numbers_.pop_back();
  checksums_.pop_back();
  return Verdict::kOpen;
}

// Tables and blob files share one sequence of numbers.
bool FileSums::OpenLast() {
  sum_ = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  for (const char* extension : {".blob", ".sst"}) {
    path_ = absl::StrCat(directory_, "/", absl::Dec(numbers_.back(), absl::kZeroPad6), extension);
    if (rocksdb::Env::Default()->NewSequentialFile(path_, &file_, {}).ok()) return true;
  }
  return false;
}

}  // namespace regent::storage
