#include "storage/engine/rocks_space.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "rocksdb/metadata.h"
#include "storage/engine/rocks_versions.h"

namespace regent::storage {
namespace {

using Properties = rocksdb::DB::Properties;

constexpr uint64_t kInFlightBytes = 16 << 20;  // writes that are accepted, but not yet in the store
constexpr int kPauseCalls = 30;                // after a failed compaction, so that attempts do not wear out the disk
constexpr uint64_t kShortagesConfirmed = 8;
constexpr uint64_t kGarbageShareKept = 32;    // Defragment leaves blob files alone if less than 1/32 is garbage
constexpr uint64_t kGarbageShareToStart = 5;  // compactions collect garbage once it is 1/5 of the blob files
constexpr uint64_t kGarbageShareToStop = 10;  // and until it is 1/10
constexpr uint64_t kLargeFlushes = 16;        // a store is large from this many full blob files
constexpr uint64_t kBlobsPerTableByte = 8;    // and consists of large values from this ratio

absl::Status NoSpaceToDefragment() {
  return absl::ResourceExhaustedError(
      "the disk is too full to defragment the store: delete other files, or enlarge it");
}

std::vector<rocksdb::BlobMetaData> BlobFilesOldestFirst(rocksdb::DB& db) {
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(&metadata);
  return std::move(metadata.blob_files);
}

// btrfs reports the space of deleted files as free only after its next commit, up to 30 seconds later.
void CommitDeletions(const std::string& directory) {
  const int folder = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return;
  struct statfs facts {};
  if (::fstatfs(folder, &facts) == 0 && facts.f_type == BTRFS_SUPER_MAGIC) ::syncfs(folder);
  ::close(folder);
}

}  // namespace

RocksSpace::RocksSpace(rocksdb::DB& db, FullDiskGuard& guard)
    : db_(db), guard_(guard), options_(db.GetOptions()), compacts_(!options_.disable_auto_compactions) {}

// A new shortage raises an alarm, so it must not rest on stale numbers, nor on a job that ended between two of them.
EngineSpace::Use RocksSpace::Measure() const {
  Use use = MeasureOnce();
  if (use.spare_bytes < 0 && shortages_.fetch_add(1) < kShortagesConfirmed) {
    CommitDeletions(db_.GetName());
    use = MeasureOnce();
  }
  if (use.spare_bytes >= 0) shortages_.store(0);
  return use;
}

EngineSpace::Use RocksSpace::MeasureOnce() const {
  const uint64_t tables = Property(Properties::kLiveSstFilesSize);
  const uint64_t blobs = Property(Properties::kLiveBlobFileSize);
  const uint64_t unflushed = Property(Properties::kCurSizeAllMemTables);
  const auto oldest_blobs =
      static_cast<uint64_t>(static_cast<double>(blobs) * options_.blob_garbage_collection_age_cutoff);
  const uint64_t compaction = std::min(tables, options_.max_compaction_bytes) +
                              std::min(blobs, std::max(oldest_blobs, options_.blob_file_size));
  // Flushed rows take part in the next compaction, so they count twice.
  const uint64_t needed =
      unflushed + std::min<uint64_t>(unflushed, options_.write_buffer_size) + compaction + kInFlightBytes;
  uint64_t available = guard_.FreeBytes();
  // The output of running jobs is a part of what is needed.
  if (available < 2 * needed) {
    const uint64_t finished = Property(Properties::kTotalSstFilesSize) + Property(Properties::kTotalBlobFileSize);
    const uint64_t unfinished = std::max(FolderBytes(), finished) - finished;
    available = std::max(available, guard_.FreeBytes()) + unfinished;
  }
  return {.file_bytes = tables + blobs,
          .spare_bytes = static_cast<int64_t>(available) - static_cast<int64_t>(needed),
          .free_bytes = available,
          .free_inodes = guard_.FreeInodes()};
}

bool RocksSpace::FlushFits() const {
  return guard_.FreeBytes() >=
         Property(Properties::kCurSizeAllMemTables) + (guard_.active() ? FullDiskGuard::kLeftFreeBytes : 0);
}

void RocksSpace::Stop() {
  guard_.Stop();
  cancelled_.store(true);
}

void RocksSpace::Maintain() {
  const std::lock_guard lock(mutex_);
  SwitchCompactions();
  SwitchGarbageCollection();
  ShapeLevels();
}

void RocksSpace::SwitchCompactions() {
  pause_calls_ = guard_.TakeFailedCompaction() ? kPauseCalls : std::max(pause_calls_ - 1, 0);
  const bool compacts = pause_calls_ == 0 && (compacts_ || Measure().spare_bytes >= 0);
  if (compacts == compacts_ || guard_.stopped()) return;
  compacts_ = compacts;
  LOG(WARNING) << (compacts ? "the disk has free space again: compactions of the store resume"
                            : "the disk is nearly full: compactions of the store are disabled");
  SetOptions({{"disable_auto_compactions", compacts ? "false" : "true"}});
}

// While RocksDB collects garbage, every compaction copies the values of the oldest files, whether they hold garbage or not.
void RocksSpace::SwitchGarbageCollection() {
  const uint64_t share = collects_ ? kGarbageShareToStop : kGarbageShareToStart;
  const bool collects =
      Property(Properties::kLiveBlobFileGarbageSize) > Property(Properties::kLiveBlobFileSize) / share;
  if (collects == collects_ || !compacts_ || guard_.stopped() || !FlushFits()) return;
  collects_ = collects;
  SetOptions({{"enable_blob_garbage_collection", collects ? "true" : "false"}});
}

// A flush of large values yields a tiny table, and merging a few of those rewrites the whole next level. So a store of such
// values gets a smaller next level, and merges more tables at once. It changes back at half of the thresholds.
void RocksSpace::ShapeLevels() {
  const uint64_t blobs = Property(Properties::kLiveBlobFileSize) * (has_tiny_tables_ ? 2 : 1);
  const bool is_tiny = blobs > std::max(kLargeFlushes * options_.write_buffer_size,
                                        kBlobsPerTableByte * Property(Properties::kLiveSstFilesSize));
  if (is_tiny == has_tiny_tables_ || !compacts_ || guard_.stopped() || !FlushFits()) return;
  has_tiny_tables_ = is_tiny;
  const uint64_t level_bytes = is_tiny ? options_.write_buffer_size : options_.max_bytes_for_level_base;
  const int tables = options_.level0_file_num_compaction_trigger * (is_tiny ? 2 : 1);
  SetOptions({{"max_bytes_for_level_base", std::to_string(level_bytes)},
              {"level0_file_num_compaction_trigger", std::to_string(tables)}});
}

void RocksSpace::SetOptions(const std::unordered_map<std::string, std::string>& values) {
  const rocksdb::Status set = db_.SetOptions(values);
  // Nothing reads the OPTIONS file. Any other error concerns the MANIFEST.
  CHECK(set.ok() || guard_.stopped() || set.ToString().contains("persist options"))
      << "the store cannot be written: " << set.ToString();
}

// The first pass needs the least space. It deletes the blob files without live values, which makes room for the others.
absl::Status RocksSpace::Defragment() {
  CommitDeletions(db_.GetName());
  REGENT_RETURN_IF_ERROR(CompactAll(0));
  REGENT_RETURN_IF_ERROR(RewriteBlobFiles());
  // It is the block cache, too. RocksDB would keep the blocks of the deleted files until the cache is full.
  options_.blob_cache->EraseUnRefEntries();
  return absl::OkStatus();
}

// RocksDB can collect only the oldest files. Each pass takes as many as fit into half of the free space.
absl::Status RocksSpace::RewriteBlobFiles() {
  std::vector<rocksdb::BlobMetaData> files = BlobFilesOldestFirst(db_);
  uint64_t bytes = 0, garbage_bytes = 0, last = 0;
  for (const rocksdb::BlobMetaData& file : files) {
    bytes += file.total_blob_bytes;
    garbage_bytes += file.garbage_blob_bytes;
    if (garbage_bytes > bytes / kGarbageShareKept && file.garbage_blob_bytes > 0) last = file.blob_file_number;
  }
  for (size_t passes = files.size(); passes > 0 && !files.empty() && files.front().blob_file_number <= last; --passes) {
    const uint64_t bytes_max = guard_.FreeBytes() / 2;
    size_t count = 0;
    for (uint64_t live_bytes = 0; count < files.size() && files[count].blob_file_number <= last; ++count) {
      live_bytes += files[count].total_blob_bytes - files[count].garbage_blob_bytes;
      if (count > 0 && live_bytes > bytes_max) break;
    }
    // RocksDB rounds the number of files down.
    REGENT_RETURN_IF_ERROR(
        CompactAll(std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(files.size()))));
    files = BlobFilesOldestFirst(db_);
  }
  return absl::OkStatus();
}

absl::Status RocksSpace::CompactAll(double blob_share) {
  if (guard_.stopped()) return absl::CancelledError("the store is being closed");
  if (!FlushFits()) return NoSpaceToDefragment();
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;  // otherwise it waits for automatic compactions, which may be paused
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  options.blob_garbage_collection_age_cutoff = blob_share;
  options.canceled = &cancelled_;
  const rocksdb::Status status = db_.CompactRange(options, nullptr, nullptr);
  CommitDeletions(db_.GetName());
  if (status.IsNoSpace()) return NoSpaceToDefragment();
  return status.ok() ? absl::OkStatus() : absl::InternalError("the store cannot be defragmented: " + status.ToString());
}

uint64_t RocksSpace::Property(const std::string& name) const {
  uint64_t value = 0;
  CHECK(db_.GetIntProperty(name, &value)) << name;
  return value;
}

uint64_t RocksSpace::FolderBytes() const {
  std::vector<rocksdb::Env::FileAttributes> files;
  if (!db_.GetEnv()->GetChildrenFileAttributes(db_.GetName(), &files).ok()) return 0;
  uint64_t bytes = 0;
  for (const rocksdb::Env::FileAttributes& file : files) {
    if (file.name.ends_with(".sst") || file.name.ends_with(".blob")) bytes += file.size_bytes;
  }
  return bytes;
}

}  // namespace regent::storage
