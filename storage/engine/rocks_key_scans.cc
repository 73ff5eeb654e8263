#include "storage/engine/rocks_key_scans.h"

#include <functional>
#include <mutex>
#include <utility>

#include "glog/logging.h"
#include "storage/engine/rocks_versions.h"

namespace regent::storage {
namespace {

thread_local bool skips_values = false;  // RocksDB passes nothing from an iterator to its cache

#if REGENT_ROCKSDB_RELEASE == 708
// The placeholder is an entry under a key of its own, so no other read can find it.
class SkippingBlobCache final : public rocksdb::Cache {
 public:
  explicit SkippingBlobCache(std::shared_ptr<rocksdb::Cache> cache) : cache_(std::move(cache)) {}
  ~SkippingBlobCache() override {
    if (placeholder_ != nullptr) cache_->Release(placeholder_);
  }

  Handle* Lookup(const rocksdb::Slice& key, const CacheItemHelper* helper, const CreateCallback& create,
                 Priority /*priority*/, bool /*wait*/, rocksdb::Statistics* statistics) override {
    if (!skips_values) return cache_->Lookup(key, statistics);
    std::call_once(has_placeholder_, [&] {
      void* value = nullptr;
      size_t charge = 0;
      CHECK(create("?", 1, &value, &charge).ok());
      CHECK(cache_->Insert("placeholder", value, charge, helper->del_cb, &placeholder_).ok());
    });
    CHECK(cache_->Ref(placeholder_));
    return placeholder_;
  }

  // This release has no CacheWrapper.
  using Cache::Insert;
  using Cache::Release;
  const char* Name() const override { return "regent.SkippingBlobCache"; }
  rocksdb::Status Insert(const rocksdb::Slice& key, void* value, size_t charge, DeleterFn deleter, Handle** handle,
                         Priority priority) override {
    return cache_->Insert(key, value, charge, deleter, handle, priority);
  }
  Handle* Lookup(const rocksdb::Slice& key, rocksdb::Statistics* statistics) override {
    return cache_->Lookup(key, statistics);
  }
  bool Ref(Handle* handle) override { return cache_->Ref(handle); }
  bool Release(Handle* handle, bool erase_if_last_ref) override { return cache_->Release(handle, erase_if_last_ref); }
  void* Value(Handle* handle) override { return cache_->Value(handle); }
  void Erase(const rocksdb::Slice& key) override { cache_->Erase(key); }
  uint64_t NewId() override { return cache_->NewId(); }
  void SetCapacity(size_t capacity) override { cache_->SetCapacity(capacity); }
  void SetStrictCapacityLimit(bool is_strict) override { cache_->SetStrictCapacityLimit(is_strict); }
  bool HasStrictCapacityLimit() const override { return cache_->HasStrictCapacityLimit(); }
  size_t GetCapacity() const override { return cache_->GetCapacity(); }
  size_t GetUsage() const override { return cache_->GetUsage(); }
  size_t GetUsage(Handle* handle) const override { return cache_->GetUsage(handle); }
  size_t GetPinnedUsage() const override { return cache_->GetPinnedUsage(); }
  size_t GetCharge(Handle* handle) const override { return cache_->GetCharge(handle); }
  DeleterFn GetDeleter(Handle* handle) const override { return cache_->GetDeleter(handle); }
  void ApplyToAllEntries(const std::function<void(const rocksdb::Slice&, void*, size_t, DeleterFn)>& callback,
                         const ApplyToAllEntriesOptions& options) override {
    cache_->ApplyToAllEntries(callback, options);
  }
  void EraseUnRefEntries() override { cache_->EraseUnRefEntries(); }

 private:
  const std::shared_ptr<rocksdb::Cache> cache_;
  std::once_flag has_placeholder_;
  Handle* placeholder_ = nullptr;
};
#endif

}  // namespace

std::shared_ptr<rocksdb::Cache> MakeBlobCache(std::shared_ptr<rocksdb::Cache> cache) {
#if REGENT_ROCKSDB_RELEASE == 708
  cache = std::make_shared<SkippingBlobCache>(std::move(cache));
#endif
  return cache;
}

void AllowSkippedValues([[maybe_unused]] rocksdb::ReadOptions& options) {
#if REGENT_ROCKSDB_RELEASE >= 908
  options.allow_unprepared_value = true;
#endif
}

SkippingValues::SkippingValues(bool skips) { skips_values = skips; }
SkippingValues::~SkippingValues() { skips_values = false; }

// An unprepared value is empty, too, but it has no column.
bool HasValue(const rocksdb::Iterator& row) { return !row.value().empty() || row.columns().empty(); }

}  // namespace regent::storage
