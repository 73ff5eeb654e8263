#include "storage/engine/rocks_secrets.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "rocksdb/compaction_filter.h"
#include "rocksdb/metadata.h"
#include "storage/engine/keys.h"
#include "storage/engine/rocks_versions.h"

namespace regent::storage {
namespace {

constexpr char kNoSecretProperty[] = "regent.no-secret";

class SecretMarker final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "regent.SecretMarker"; }
  rocksdb::Status AddUserKey(const rocksdb::Slice& row, const rocksdb::Slice& /*value*/, rocksdb::EntryType type,
                             rocksdb::SequenceNumber /*sequence*/, uint64_t /*file_bytes*/) override {
    has_secret_ |= type != rocksdb::kEntryDelete && IsSecretRow(row.ToStringView());
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (!has_secret_) properties->emplace(kNoSecretProperty, "1");
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  bool has_secret_ = false;
};

class SecretMarkerFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "regent.SecretMarker"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return std::make_unique<SecretMarker>().release();
  }
};

class SecretFilter final : public rocksdb::CompactionFilter {
 public:
  explicit SecretFilter(WithoutSecret without_secret) : without_secret_(without_secret) {}

  const char* Name() const override { return "regent.SecretFilter"; }
  // Without this, RocksDB would read every large value from its blob file.
  Decision FilterBlobByKey(int /*level*/, const rocksdb::Slice& row, std::string* /*changed*/,
                           std::string* /*skip_until*/) const override {
    return IsSecretRow(row.ToStringView()) ? Decision::kUndetermined : Decision::kKeep;
  }
  Decision FilterV2(int /*level*/, const rocksdb::Slice& row, ValueType /*type*/, const rocksdb::Slice& value,
                    std::string* changed, std::string* /*skip_until*/) const override {
    if (!IsSecretRow(row.ToStringView())) return Decision::kKeep;
    *changed = without_secret_(row.ToStringView(), value.ToStringView());
    return changed->empty() ? Decision::kRemove : Decision::kChangeValue;
  }

 private:
  const WithoutSecret without_secret_;
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeSecretMarker() {
  return std::make_shared<SecretMarkerFactory>();
}

// Each table stays in its level, so that no compaction spreads to the tables below it.
rocksdb::Status RewriteSecretTables(rocksdb::Options options, const std::string& directory,
                                    WithoutSecret without_secret) {
  const SecretFilter filter(without_secret);
  options.compaction_filter = &filter;
  options.create_if_missing = false;
  options.disable_auto_compactions = true;
  options.enable_blob_files = false;  // the backup blanks the blobs of secret rows, so no row may refer to one
  options.max_open_files = 100;       // a low limit makes RocksDB open tables only when they are read
  options.skip_stats_update_on_db_open = true;
  std::unique_ptr<rocksdb::DB> db;
  rocksdb::Status status = OpenRocks(options, directory, RocksAccess::kReadWrite, &db);
  if (!status.ok()) return status;

  const rocksdb::Range meta_rows("m", "n");
  rocksdb::TablePropertiesCollection tables;
  status = db->GetPropertiesOfTablesInRange(db->DefaultColumnFamily(), &meta_rows, 1, &tables);
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  std::map<int, std::vector<std::string>> by_level;
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (file.largestkey < "m" || file.smallestkey >= "n") continue;
    const auto table = tables.find(file.db_path + file.name);
    if (table == tables.end() || !table->second->user_collected_properties.contains(kNoSecretProperty))
      by_level[file.level].push_back(file.name);
  }
  rocksdb::CompactionOptions how;
  how.compression = options.compression;
  for (const auto& [level, names] : by_level) {
    if (status.ok()) status = db->CompactFiles(how, names, level);
  }
  return status;
}

}  // namespace regent::storage
