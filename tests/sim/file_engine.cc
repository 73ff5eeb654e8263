#include "tests/sim/file_engine.h"

#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/disk/layout.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::sim {
namespace {

constexpr char kRowsName[] = "rows", kBatchesName[] = "batches", kRottenName[] = "rotten",
               kUnreadableName[] = "unreadable";

bool Has(storage::Files& files, const std::string& folder, const char* name) {
  return files.Exists(layout::In(folder, name)).value_or(false);
}

uint64_t HashOf(std::string_view bytes) { return std::hash<std::string_view>()(bytes); }

struct Stored {
  std::shared_ptr<storage::MemoryDisk> rows = std::make_shared<storage::MemoryDisk>();
  uint64_t batches_bytes = 0;  // without a torn end
};

void Replay(std::string_view operations, storage::MemoryDisk& store) {
  for (storage::RowReader reader(operations); !reader.rest().empty();) {
    const bool is_put = reader.Byte() == 1;
    const std::string row(reader.Text());
    const std::string_view value = reader.Text();
    if (is_put) store.rows.insert_or_assign(row, std::string(value));
    if (!is_put) store.rows.erase(row);
  }
}

absl::StatusOr<Stored> Load(storage::Files& files, const std::string& folder) {
  Stored stored;
  if (Has(files, folder, kRowsName)) {
    REGENT_ASSIGN_OR_RETURN(stored.rows, storage::MemoryEngine::LoadCheckpoint(files, folder));
  }
  if (!Has(files, folder, kBatchesName)) return stored;
  REGENT_ASSIGN_OR_RETURN(const auto file, files.Open(layout::In(folder, kBatchesName), storage::OpenMode::kExisting));
  std::string bytes(file->Size().value_or(0), '\0');
  REGENT_RETURN_IF_ERROR(file->ReadAt(0, bytes.data(), bytes.size()).status());
  for (storage::RowReader reader(bytes); !reader.rest().empty();) {
    const std::string_view operations = reader.Text();
    if (reader.Varint() != HashOf(operations) || reader.malformed()) break;
    Replay(operations, *stored.rows);
    stored.batches_bytes = bytes.size() - reader.rest().size();
  }
  return stored;
}

class FileEngine final : public storage::MemoryEngine {
 public:
  FileEngine(storage::Files& files, std::string folder, const Stored& stored, uint64_t generation)
      : MemoryEngine(stored.rows, generation, &files),
        files_(files),
        folder_(std::move(folder)),
        batches_bytes_(stored.batches_bytes) {}

  void Write(const storage::Batch& batch) override {
    MemoryEngine::Write(batch);
    for (size_t i = 0; i < batch.count(); ++i) {
      const storage::Batch::Operation operation = batch.at(i);
      unflushed_ += operation.put ? '\1' : '\0';
      storage::AppendText(unflushed_, operation.row);
      storage::AppendText(unflushed_, operation.value);
    }
  }

  absl::Status Flush() override {
    if (!unflushed_.empty()) REGENT_RETURN_IF_ERROR(AppendRecord());
    return MemoryEngine::Flush();
  }

  absl::StatusOr<storage::RowValues> Checkpoint(const std::string& directory,
                                                const std::vector<std::string>& rows) override {
    REGENT_ASSIGN_OR_RETURN(storage::RowValues values, MemoryEngine::Checkpoint(directory, rows));
    if (!Has(files_, folder_, kRottenName)) return values;
    REGENT_ASSIGN_OR_RETURN(const auto mark,
                            files_.Open(layout::In(directory, kRottenName), storage::OpenMode::kCreateNew));
    REGENT_RETURN_IF_ERROR(mark->WriteAt(0, "?"));
    return values;
  }

 private:
  absl::Status AppendRecord() {
    const bool is_new = !Has(files_, folder_, kBatchesName);
    REGENT_ASSIGN_OR_RETURN(const auto file,
                            files_.Open(layout::In(folder_, kBatchesName),
                                        is_new ? storage::OpenMode::kCreateNew : storage::OpenMode::kExisting));
    if (batches_bytes_ == 0) REGENT_RETURN_IF_ERROR(files_.SyncFolder(folder_));
    std::string record;
    storage::AppendText(record, unflushed_);
    api::AppendVarint(record, HashOf(unflushed_));
    REGENT_RETURN_IF_ERROR(file->WriteAt(batches_bytes_, record));
    REGENT_RETURN_IF_ERROR(file->SyncData());
    batches_bytes_ += record.size();
    unflushed_.clear();
    return absl::OkStatus();
  }

  storage::Files& files_;
  const std::string folder_;
  uint64_t batches_bytes_;
  std::string unflushed_;
};

class MarkCheck final : public storage::FileCheck {
 public:
  MarkCheck(storage::Files& files, std::string folder) : files_(files), folder_(std::move(folder)) {}

  absl::StatusOr<bool> Step() override {
    if (Has(files_, folder_, kRottenName)) return absl::DataLossError("a block has a wrong checksum");
    return false;
  }

 private:
  storage::Files& files_;
  const std::string folder_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<storage::Engine>> OpenFileEngine(storage::Files& files, const std::string& folder,
                                                                uint64_t generation) {
  REGENT_RETURN_IF_ERROR(files.CreateFolder(folder));
  if (Has(files, folder, kUnreadableName)) return absl::DataLossError("a file of the store is missing");
  REGENT_ASSIGN_OR_RETURN(const Stored stored, Load(files, folder));
  // After a kill, the last record can be in the cache alone.
  if (const auto file = files.Open(layout::In(folder, kBatchesName), storage::OpenMode::kExisting); file.ok())
    REGENT_RETURN_IF_ERROR((*file)->SyncData());
  return std::make_shared<FileEngine>(files, folder, stored, generation);
}

std::unique_ptr<storage::FileCheck> CheckFileEngine(storage::Files& files, std::string folder) {
  return std::make_unique<MarkCheck>(files, std::move(folder));
}

void DamageFileEngine(storage::Files& files, const std::string& folder, StoreDamage damage) {
  const char* const name = damage == StoreDamage::kRotten ? kRottenName : kUnreadableName;
  if (files.Open(layout::In(folder, name), storage::OpenMode::kCreateNew).ok()) files.SyncFolder(folder).IgnoreError();
}

absl::StatusOr<std::shared_ptr<storage::MemoryDisk>> ReadFileEngine(storage::Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const Stored stored, Load(files, folder));
  return stored.rows;
}

}  // namespace regent::sim
