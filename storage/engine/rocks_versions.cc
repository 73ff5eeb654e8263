#include "storage/engine/rocks_versions.h"

#include <mutex>
#include <utility>

#include "rocksdb/rate_limiter.h"

#if (REGENT_ROCKSDB_RELEASE >= 801 && REGENT_ROCKSDB_RELEASE < 807) || \
    (REGENT_ROCKSDB_RELEASE >= 1101 && REGENT_ROCKSDB_RELEASE < 1106)
#error "This release of RocksDB can lose data: see third_party/README.md"
#endif

namespace regent::storage {
namespace {

#if REGENT_ROCKSDB_RELEASE < 807
// RocksDB's limiter can forget to wake one of two waiting threads. This one lets only one thread in.
class SerialRateLimiter final : public rocksdb::RateLimiter {
 public:
  using Priority = rocksdb::Env::IOPriority;
  explicit SerialRateLimiter(std::shared_ptr<rocksdb::RateLimiter> limiter) : limiter_(std::move(limiter)) {}

  using rocksdb::RateLimiter::Request;
  void Request(int64_t bytes, Priority priority, rocksdb::Statistics* statistics) override {
    const std::lock_guard lock(mutex_);
    limiter_->Request(bytes, priority, statistics);
  }
  void SetBytesPerSecond(int64_t bytes) override { limiter_->SetBytesPerSecond(bytes); }
  int64_t GetBytesPerSecond() const override { return limiter_->GetBytesPerSecond(); }
  int64_t GetSingleBurstBytes() const override { return limiter_->GetSingleBurstBytes(); }
  int64_t GetTotalBytesThrough(Priority priority) const override { return limiter_->GetTotalBytesThrough(priority); }
  int64_t GetTotalRequests(Priority priority) const override { return limiter_->GetTotalRequests(priority); }

 private:
  const std::shared_ptr<rocksdb::RateLimiter> limiter_;
  std::mutex mutex_;
};
#endif

}  // namespace

rocksdb::Status OpenRocks(const rocksdb::Options& options, const std::string& directory, RocksAccess access,
                          std::unique_ptr<rocksdb::DB>* db) {
  const auto open = [&](auto* into) {
    return access == RocksAccess::kReadOnly ? rocksdb::DB::OpenForReadOnly(options, directory, into)
                                            : rocksdb::DB::Open(options, directory, into);
  };
#if REGENT_ROCKSDB_RELEASE >= 911
  return open(db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = open(&opened);
  db->reset(opened);
  return status;
#endif
}

void RequireOptionsFile([[maybe_unused]] bool required, [[maybe_unused]] rocksdb::Options& options) {
#if REGENT_ROCKSDB_RELEASE < 1002
  options.fail_if_options_file_error = required;
#endif
}

std::shared_ptr<rocksdb::RateLimiter> MakeRateLimiter(uint64_t bytes_per_second) {
  std::shared_ptr<rocksdb::RateLimiter> limiter(rocksdb::NewGenericRateLimiter(static_cast<int64_t>(bytes_per_second)));
#if REGENT_ROCKSDB_RELEASE < 807
  limiter = std::make_shared<SerialRateLimiter>(std::move(limiter));
#endif
  return limiter;
}

}  // namespace regent::storage
