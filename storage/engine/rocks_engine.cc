#include "storage/engine/rocks_engine.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "rocksdb/cache.h"
#include "rocksdb/convenience.h"
#include "rocksdb/db.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/table.h"
#include "rocksdb/utilities/checkpoint.h"
#include "rocksdb/write_buffer_manager.h"
#include "storage/engine/keys.h"
#include "storage/engine/rocks_checked_paths.h"
#include "storage/engine/rocks_damage.h"
#include "storage/engine/rocks_file_reads.h"
#include "storage/engine/rocks_key_scans.h"
#include "storage/engine/rocks_log.h"
#include "storage/engine/rocks_manifest.h"
#include "storage/engine/rocks_secrets.h"
#include "storage/engine/rocks_space.h"
#include "storage/engine/rocks_versions.h"

namespace regent::storage {
namespace {

rocksdb::Slice ToSlice(std::string_view bytes) { return rocksdb::Slice(bytes.data(), bytes.size()); }

// The bloom filters contain the keys of version rows: the part of the row before its revision.
class KeyPrefixTransform final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "regent.KeyPrefix.1"; }
  bool InDomain(const rocksdb::Slice& row) const override {
    return row.size() > kPositionBytes && row[0] == kVersionRows;
  }
  rocksdb::Slice Transform(const rocksdb::Slice& row) const override {
    return rocksdb::Slice(row.data(), row.size() - kPositionBytes);
  }
  bool FullLengthEnabled(size_t* /*length*/) const override { return false; }
};

class TableListener final : public rocksdb::EventListener {
 public:
  explicit TableListener(const RocksOptions& options) : before_table_(options.before_table) {}

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo&) override { before_table_(); }

 private:
  const std::function<void()> before_table_;
};

// Event rows are written in ascending order, and every batch writes the counters. The memtable can insert such a row beside
// the previous one without a search.
class InsertHintTransform final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "regent.InsertHint.1"; }
  bool InDomain(const rocksdb::Slice& row) const override {
    return (row.size() > 1 && row[0] == kEventRows) || row == ToSlice(kCountersRow);
  }
  rocksdb::Slice Transform(const rocksdb::Slice& row) const override { return rocksdb::Slice(row.data(), 1); }
};

class RocksIterator final : public RowIterator {
 public:
  RocksIterator(rocksdb::DB* db, rocksdb::ReadOptions options, std::string upper_bound, Scope scope,
                const DamageListener& damage, bool* missed)
      : damage_(damage),
        missed_(missed),
        skips_values_(scope == Scope::kKeys || scope == Scope::kAllKeys),
        upper_bound_(std::move(upper_bound)),
        upper_bound_slice_(upper_bound_) {
    options.iterate_upper_bound = &upper_bound_slice_;
    options.prefix_same_as_start = scope == Scope::kOneKey;
    options.total_order_seek = scope != Scope::kOneKey;
    options.fill_cache = scope != Scope::kAll && scope != Scope::kAllKeys;
    if (skips_values_) AllowSkippedValues(options);
    // Not even the kernel's page cache is safe to try: see docs/internals/decisions.md.
    if (missed_ != nullptr) options.read_tier = rocksdb::kBlockCacheTier;
    iterator_.reset(db->NewIterator(options));
  }

  void Seek(std::string_view row) override {
    Move([&] { iterator_->Seek(ToSlice(row)); });
  }
  void Next() override {
    Move([&] { iterator_->Next(); });
  }
  bool Valid() const override { return !has_missed() && iterator_->Valid(); }
  std::string_view row() const override { return iterator_->key().ToStringView(); }
  std::string_view value() const override {
    if (skips_values_) return HasValue(*iterator_) ? "?" : "";
    return iterator_->value().ToStringView();
  }
  void ReportErrorTo(absl::Status& error) override { error_ = &error; }

 private:
  bool has_missed() const { return missed_ != nullptr && *missed_; }

  template <typename Step>
  void Move(Step step) {
    if (has_missed()) return;
    const SkippingValues skipping(skips_values_);
    step();
    if (iterator_->Valid() || iterator_->status().ok()) return;
    if (missed_ != nullptr && iterator_->status().IsIncomplete()) {
      *missed_ = true;
      return;
    }
    CHECK(error_ != nullptr) << "the store cannot be read: " << damage_.Report(iterator_->status());
    *error_ = absl::DataLossError("the store cannot be read: " + RocksErrorText(iterator_->status()));
  }

  const DamageListener& damage_;
  bool* const missed_;  // null: the iterator waits for the disk
  const bool skips_values_;
  const std::string upper_bound_;
  const rocksdb::Slice upper_bound_slice_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  absl::Status* error_ = nullptr;  // null: an error ends the process
};

class RocksEngine final : public Engine {
 public:
  RocksEngine(std::shared_ptr<FullDiskGuard> guard, std::unique_ptr<rocksdb::DB> db, uint64_t generation,
              const RocksOptions& options)
      : guard_(std::move(guard)),
        db_(std::move(db)),
        space_(*db_, *guard_),
        generation_(generation),
        mutant_(options.mutant),
        damage_(options) {}
  ~RocksEngine() override { space_.Stop(); }

  bool Get(std::string_view row, std::string* value) const override { return Read(Checked(), row, value); }

  std::unique_ptr<RowIterator> Iterate(std::string upper_bound, Scope scope) const override {
    return std::make_unique<RocksIterator>(db_.get(), Checked(), std::move(upper_bound), scope, damage_, nullptr);
  }
  std::unique_ptr<RowIterator> IterateCached(std::string upper_bound, Scope scope, bool& missed) const override {
    return std::make_unique<RocksIterator>(db_.get(), Checked(), std::move(upper_bound), scope, damage_, &missed);
  }

  std::unique_ptr<const Rows> Freeze() const override { return std::make_unique<Frozen>(*this); }

  void Write(const Batch& batch) override {
    rocksdb::WriteBatch rows(batch.size_bytes() + 64);
    for (size_t i = 0; i < batch.count(); ++i) {
      const Batch::Operation operation = batch.at(i);
      if (operation.put) {
        rows.Put(ToSlice(operation.row), ToSlice(operation.value));
      } else {
        rows.Delete(ToSlice(operation.row));
      }
    }
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    const rocksdb::Status status = db_->Write(options, &rows);
    if (status.IsNoSpace() && guard_->stopped()) {
      LOG(ERROR) << "the disk is too full for an orderly stop; the next start applies the log again";
      std::quick_exit(EXIT_FAILURE);
    }
    CHECK(status.ok()) << "the store cannot be written: " << status.ToString();
  }

  absl::Status Flush() override {
    if (!space_.FlushFits()) return absl::ResourceExhaustedError("too little space to flush the store");
    rocksdb::FlushOptions options;
    options.wait = true;
    options.allow_write_stall = true;  // otherwise it waits for compactions, which may not fit on the disk
    const rocksdb::Status status = db_->Flush(options);
    if (status.IsNoSpace()) return absl::ResourceExhaustedError("the disk became full during a flush of the store");
    if (!status.ok()) return absl::InternalError("the store cannot be flushed: " + status.ToString());
    return absl::OkStatus();
  }

  std::optional<std::string> GetPersisted(std::string_view row) const override {
    rocksdb::ReadOptions options = Checked();
    options.read_tier = rocksdb::kPersistedTier;
    std::string value;
    if (!Read(options, row, &value)) return std::nullopt;
    return value;
  }

  // The checkpoint contains what Flush made durable. A log_size_for_flush above 0 skips RocksDB's additional flush of
  // later writes, which is not needed; it works because there is no write-ahead log.
  absl::StatusOr<RowValues> Checkpoint(const std::string& directory, const std::vector<std::string>& rows) override {
    if (absl::Status flushed = Flush(); !flushed.ok()) return flushed;
    rocksdb::Checkpoint* made = nullptr;
    rocksdb::Status status = rocksdb::Checkpoint::Create(db_.get(), &made);
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
    if (status.ok()) status = checkpoint->CreateCheckpoint(directory, /*log_size_for_flush=*/UINT64_MAX);
    if (!status.ok()) {
      // Missing and shortened files are damage. An I/O error may concern the copy.
      const bool is_damage = status.IsCorruption() || status.IsPathNotFound() || status.IsNotFound();
      return absl::Status(is_damage ? absl::StatusCode::kDataLoss : absl::StatusCode::kInternal,
                          "cannot create a checkpoint of the store: " + status.ToString());
    }
    return ReadCopy(directory, rows);
  }

  uint64_t generation() const override { return generation_; }
  EngineSpace* space() override { return &space_; }

 private:
  class Frozen final : public Rows {
   public:
    explicit Frozen(const RocksEngine& engine) : engine_(engine), options_(engine.Checked()) {
      options_.snapshot = engine.db_->GetSnapshot();
      options_.fill_cache = false;
    }
    ~Frozen() override { engine_.db_->ReleaseSnapshot(options_.snapshot); }

    bool Get(std::string_view row, std::string* value) const override { return engine_.Read(options_, row, value); }
    std::unique_ptr<RowIterator> Iterate(std::string upper_bound, Scope scope) const override {
      return std::make_unique<RocksIterator>(engine_.db_.get(), options_, std::move(upper_bound), scope,
                                             engine_.damage_, nullptr);
    }

   private:
    const RocksEngine& engine_;
    rocksdb::ReadOptions options_;
  };

  rocksdb::ReadOptions Checked() const {
    rocksdb::ReadOptions options;
    // The store has no range deletions. The code that looks for them drops read errors (third_party/README.md).
    options.ignore_range_deletions = true;
    options.verify_checksums = !PLANTED(mutant_ == RocksMutant::kBlocksUnchecked);
    return options;
  }

  // Reads rows from a checkpoint without changing its files.
  absl::StatusOr<RowValues> ReadCopy(const std::string& directory, const std::vector<std::string>& rows) const {
    rocksdb::Options options = db_->GetOptions();
    options.info_log = MakeRocksLog(rocksdb::FATAL_LEVEL);
    options.listeners.clear();
    options.db_paths.clear();  // these three refer to the folder of the original store
    options.cf_paths.clear();
    options.wal_dir.clear();
    options.max_open_files = 100;  // a low limit makes RocksDB open tables only when they are read
    options.skip_stats_update_on_db_open = true;
    std::unique_ptr<rocksdb::DB> copy;
    rocksdb::Status status = OpenRocks(options, directory, RocksAccess::kReadOnly, &copy);
    RowValues values;
    for (size_t i = 0; i < rows.size() && status.ok(); ++i) {
      std::string value;
      status = copy->Get(Checked(), rows[i], &value);
      values.push_back(status.ok() ? std::optional(std::move(value)) : std::nullopt);
      if (status.IsNotFound()) status = rocksdb::Status::OK();
    }
    if (!status.ok()) return absl::DataLossError("the copy of the store cannot be read: " + RocksErrorText(status));
    return values;
  }

  bool Read(const rocksdb::ReadOptions& options, std::string_view row, std::string* value) const {
    const rocksdb::Status status = db_->Get(options, ToSlice(row), value);
    CHECK(status.ok() || status.IsNotFound()) << "the store cannot be read: " << damage_.Report(status);
    return status.ok();
  }

  const std::shared_ptr<FullDiskGuard> guard_;
  const std::unique_ptr<rocksdb::DB> db_;
  RocksSpace space_;
  const uint64_t generation_;
  const RocksMutant mutant_;
  const DamageListener damage_;
};

// For RocksOptions::unsafe_no_sync: every sync reports success without syncing.
class NoSyncFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;
  rocksdb::IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus RangeSync(uint64_t, uint64_t, const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
};

class NoSyncFolder final : public rocksdb::FSDirectoryWrapper {
 public:
  explicit NoSyncFolder(std::unique_ptr<rocksdb::FSDirectory>&& folder)
      : rocksdb::FSDirectoryWrapper(std::move(folder)) {}
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus FsyncWithDirOptions(const rocksdb::IOOptions&, rocksdb::IODebugContext*,
                                        const rocksdb::DirFsyncOptions&) override {
    return rocksdb::IOStatus::OK();
  }
};

class NoSyncFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  NoSyncFileSystem() : rocksdb::FileSystemWrapper(MakeWatchedFileSystem()) {}
  const char* Name() const override { return "regent.NoSync"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    return Wrap(target()->NewWritableFile(path, options, file, context), file);
  }
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* context) override {
    return Wrap(target()->ReopenWritableFile(path, options, file, context), file);
  }
  rocksdb::IOStatus ReuseWritableFile(const std::string& path, const std::string& old_path,
                                      const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSWritableFile>* file,
                                      rocksdb::IODebugContext* context) override {
    return Wrap(target()->ReuseWritableFile(path, old_path, options, file, context), file);
  }
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* folder,
                                 rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->NewDirectory(path, options, folder, context);
    if (status.ok()) *folder = std::make_unique<NoSyncFolder>(std::move(*folder));
    return status;
  }

 private:
  static rocksdb::IOStatus Wrap(rocksdb::IOStatus status, std::unique_ptr<rocksdb::FSWritableFile>* file) {
    if (status.ok()) *file = std::make_unique<NoSyncFile>(std::move(*file));
    return status;
  }
};

// Never destroyed, because the background work of an engine may outlive any owner here.
rocksdb::Env* NoSyncEnvironment() {
  static rocksdb::Env* const environment = rocksdb::NewCompositeEnv(std::make_shared<NoSyncFileSystem>()).release();
  return environment;
}

rocksdb::CompressionType FastCompression() {
  const std::vector<rocksdb::CompressionType> supported = rocksdb::GetSupportedCompressions();
  const bool lz4 = std::find(supported.begin(), supported.end(), rocksdb::kLZ4Compression) != supported.end();
  return lz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
}

rocksdb::BlockBasedTableOptions TableOptions(std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = std::move(cache);
  table.block_size = 8 << 10;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.whole_key_filtering = false;  // version rows are always looked up by the prefix of their key
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  // Filters and indexes are charged to the cache, but found without a cache lookup.
  table.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kAll;
  table.max_auto_readahead_size = 0;  // the kernel reads ahead well enough; RocksDB would do it for cached blocks, too
  table.format_version = 5;
  return table;
}

rocksdb::Options MakeOptions(const RocksOptions& options) {
  const uint64_t memtable_bytes = std::clamp<uint64_t>(options.memory_bytes / 8, 64 << 10, 64 << 20);
  const std::shared_ptr<rocksdb::Cache> cache =
      rocksdb::NewLRUCache(options.is_filled_in_order ? memtable_bytes : options.memory_bytes, /*num_shard_bits=*/4);
  rocksdb::Options result;
  result.env = options.unsafe_no_sync ? NoSyncEnvironment() : WatchedEnvironment();
  if (options.environment != nullptr) result.env = options.environment;
  result.create_if_missing = true;
  result.paranoid_checks = true;
  result.file_checksum_gen_factory = rocksdb::GetFileChecksumGenCrc32cFactory();  // for rocks_check.h
  RequireOptionsFile(!options.options_file_may_fail, result);  // an error here means that the disk fails
  result.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(options.memory_bytes / 2, cache);
  result.write_buffer_size = memtable_bytes;
  result.max_write_buffer_number = 4;
  result.prefix_extractor = std::make_shared<KeyPrefixTransform>();
  result.memtable_prefix_bloom_size_ratio = 0.05;
  result.memtable_insert_with_hint_prefix_extractor = std::make_shared<InsertHintTransform>();
  result.allow_concurrent_memtable_write = false;  // there is one writer
  result.table_factory.reset(rocksdb::NewBlockBasedTableFactory(TableOptions(cache)));
  result.table_properties_collector_factories = {MakeSecretMarker()};
  result.compression = FastCompression();
  // A flush writes large values once, to blob files. Compactions then move only the small rows that refer to them. Blob
  // garbage collection rewrites the remaining values of the oldest files when half of such a file is garbage, or when a
  // compaction processes the row. RocksSpace enables it while there is much garbage.
  result.enable_blob_files = true;
  result.min_blob_size = kBlobBytesMin;
  result.blob_file_size = memtable_bytes * 5 / 4;  // one flush; collecting a file needs that much free space
  result.blob_compression_type = result.compression;
  result.blob_cache = MakeBlobCache(cache);
  result.blob_garbage_collection_age_cutoff = 0.1;
  result.blob_garbage_collection_force_threshold = 0.5;
  result.level_compaction_dynamic_level_bytes = true;
  result.target_file_size_base = memtable_bytes;
  result.max_bytes_for_level_base = 4 * memtable_bytes;
  result.max_compaction_bytes = 16 * memtable_bytes;
  CHECK_LE(options.background_threads, 2u);
  result.max_background_jobs = static_cast<int>(options.background_threads);
  // Not tuned automatically: RocksDB's tuning lowers the rate to a twentieth after ten idle seconds, and raises it by 5% in
  // ten seconds. The flushes of the next burst would take so long that writes stop.
  result.rate_limiter = MakeRateLimiter(options.flush_bytes_per_second);
  result.bytes_per_sync = 1 << 20;
  result.allow_fallocate = false;  // it would use up the space of a nearly full disk without benefit
  result.avoid_flush_during_shutdown = true;
  result.avoid_unnecessary_blocking_io = true;
  result.max_open_files = 1000;
  result.info_log = MakeRocksLog(rocksdb::WARN_LEVEL);
  result.max_manifest_file_size = 16 << 20;
  result.stats_dump_period_sec = 0;
  result.stats_persist_period_sec = 0;
  return result;
}

// Truncates a MANIFEST with a damaged end to its readable part; see rocks_manifest.h. Returns true if it did.
bool CutManifest(rocksdb::Env* environment, const std::string& directory) {
  std::string name, manifest;
  if (!rocksdb::ReadFileToString(environment, directory + "/CURRENT", &name).ok()) return false;
  if (!name.empty() && name.back() == '\n') name.pop_back();
  const std::string path = directory + "/" + name;
  if (!rocksdb::ReadFileToString(environment, path, &manifest).ok()) return false;
  const size_t readable = ReadableManifestBytes(manifest);
  if (readable == 0 || readable == manifest.size()) return false;
  LOG(WARNING) << path << " is damaged at offset " << readable << " of " << manifest.size()
               << ", as after a power failure: the store is opened in the state before the damage";
  // A crash here leaves either the old file or the new one. RocksDB removes leftover files with this suffix.
  const std::string beside = path + ".dbtmp";
  rocksdb::Status status = rocksdb::WriteStringToFile(environment, rocksdb::Slice(manifest.data(), readable), beside,
                                                      /*should_sync=*/true);
  if (status.ok()) status = environment->RenameFile(beside, path);
  LOG_IF(ERROR, !status.ok()) << "cannot remove the damaged end of " << path << ": " << status.ToString();
  return status.ok();
}

}  // namespace

absl::Status RemoveSecrets(const std::string& checkpoint, WithoutSecret without_secret) {
  const rocksdb::Status status =
      RewriteSecretTables(MakeOptions({.memory_bytes = 8 << 20}), checkpoint, without_secret);
  if (status.ok()) return absl::OkStatus();
  return {status.IsNoSpace() ? absl::StatusCode::kResourceExhausted : absl::StatusCode::kInternal,
          "cannot remove the credentials from the copy of the store: " + RocksErrorText(status)};
}

absl::StatusOr<std::shared_ptr<Engine>> OpenRocksEngine(const std::string& directory, uint64_t generation,
                                                        const RocksOptions& options) {
  rocksdb::Options rocks = MakeOptions(options);
  // Otherwise Open logs an error about the missing directory.
  rocksdb::Status status = rocks.env->CreateDirIfMissing(directory);
  const auto disk = options.environment == nullptr ? FullDiskGuard::Disk::kReal : FullDiskGuard::Disk::kSimulated;
  // On a real disk, the guard keeps only the file system of its base.
  const bool checks_paths = options.check_directory && disk == FullDiskGuard::Disk::kReal;
  const auto checked = checks_paths ? WithCheckedPaths(*rocks.env, options.check_directory) : nullptr;
  const auto guard = std::make_shared<FullDiskGuard>(checks_paths ? *checked : *rocks.env, disk, directory);
  rocks.listeners = {std::make_shared<DamageListener>(options), guard};  // the guard ends the process
  if (options.before_table) rocks.listeners.push_back(std::make_shared<TableListener>(options));
  rocks.env = guard->environment();
  // A compaction must not take the space that the rest of the start needs.
  rocks.disable_auto_compactions = guard->FreeBytes() < rocks.target_file_size_base;
  LOG_IF(WARNING, rocks.disable_auto_compactions) << "the disk is nearly full: compactions of the store are disabled";
  std::unique_ptr<rocksdb::DB> db;
  const auto open = [&] { return OpenRocks(rocks, directory, RocksAccess::kReadWrite, &db); };
  if (status.ok()) status = open();
  if (status.IsCorruption() && CutManifest(rocks.env, directory)) status = open();
  if (status.IsNoSpace() && guard->FreeInodes() < EngineSpace::kInodesMin && guard->FreeBytes() > 0) {
    return absl::ResourceExhaustedError(
        "the disk has no free inodes, and the store in " + directory +
        " cannot be opened: delete files that you do not need (see df -i), and start again");
  }
  if (status.IsNoSpace()) {
    return absl::ResourceExhaustedError("the disk is full, and the store in " + directory +
                                        " cannot be opened: free some disk space, and start again");
  }
  if (!status.ok()) {
    return absl::Status(
        DamageListener::IsDamage(status) ? absl::StatusCode::kDataLoss : absl::StatusCode::kFailedPrecondition,
        "the store in " + directory + " cannot be opened: " + status.ToString());
  }
  return std::make_shared<RocksEngine>(guard, std::move(db), generation, options);
}

}  // namespace regent::storage
