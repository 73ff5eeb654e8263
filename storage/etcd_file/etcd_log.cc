#include "storage/etcd_file/etcd_log.h"

#include <memory>
#include <optional>
#include <vector>

#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/log_bytes.h"

namespace regent::storage {
namespace {

constexpr uint64_t kLengthMask = (uint64_t{1} << 56) - 1;
constexpr uint64_t kFileBytesMax = uint64_t{1} << 30;  // etcd begins a new file after 64 MiB

enum class RecordType : uint64_t { kMetadata = 1, kEntry = 2, kCrc = 4 };

struct EtcdRecord {
  RecordType type{0};
  uint32_t crc = 0;
  std::string_view bytes;
};

absl::Status DamagedAt(size_t offset) {
  return absl::DataLossError("a record at offset " + std::to_string(offset) + " is damaged or incomplete");
}

std::optional<EtcdRecord> ParseRecord(std::string_view data) {
  api::WireReader reader(data);
  EtcdRecord record;
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == api::VarintTag(1)) record.type = static_cast<RecordType>(field->varint);
    if (field->tag == api::VarintTag(2)) record.crc = static_cast<uint32_t>(field->varint);
    if (field->tag == api::BytesTag(3)) record.bytes = field->bytes;
  }
  if (reader.malformed()) return std::nullopt;
  return record;
}

bool ReadMetadata(std::string_view bytes, EtcdLog* log) {
  api::WireReader reader(bytes);
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == api::VarintTag(1)) log->node_id = field->varint;
    if (field->tag == api::VarintTag(2)) log->cluster_id = field->varint;
  }
  return !reader.malformed();
}

bool ReadEntry(std::string_view bytes, uint64_t consistent_index, EtcdLog* log) {
  api::WireReader reader(bytes);
  uint64_t type = 0, index = 0;
  std::string_view data;
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == api::VarintTag(1)) type = field->varint;
    if (field->tag == api::VarintTag(3)) index = field->varint;
    if (field->tag == api::BytesTag(4)) data = field->bytes;
  }
  // An entry replaces all from its index on.
  while (!log->tail.empty() && log->tail.back().index >= index) log->tail.pop_back();
  if (index > consistent_index) log->tail.push_back({.index = index, .type = type, .data = std::string(data)});
  if (type == EtcdEntry::kNormal) ++log->writes;
  return !reader.malformed();
}

}  // namespace

absl::Status ReadEtcdLogFile(std::string_view content, uint64_t consistent_index, uint32_t* crc, EtcdLog* log) {
  for (size_t offset = 0; offset + sizeof(uint64_t) <= content.size();) {
    const uint64_t field = GetU64(content.data() + offset);
    if (field == 0) return absl::OkStatus();
    const uint64_t size = field & kLengthMask;
    const uint64_t padding = field >> 63 == 0 ? 0 : field >> 56 & 7;
    const size_t begin = offset + sizeof(field);
    if (size + padding > content.size() - begin) return DamagedAt(offset);
    const std::optional<EtcdRecord> record = ParseRecord(content.substr(begin, size));
    if (!record.has_value()) return DamagedAt(offset);
    if (record->type == RecordType::kCrc) {
      if (*crc != 0 && record->crc != *crc) return DamagedAt(offset);
      *crc = record->crc;
    } else {
      *crc = ExtendCrc32c(*crc, record->bytes);
      if (record->crc != *crc) return DamagedAt(offset);
    }
    if (record->type == RecordType::kMetadata && !ReadMetadata(record->bytes, log)) return DamagedAt(offset);
    if (record->type == RecordType::kEntry && !ReadEntry(record->bytes, consistent_index, log)) {
      return DamagedAt(offset);
    }
    offset = begin + size + padding;
  }
  return absl::OkStatus();
}

absl::StatusOr<EtcdLog> ReadEtcdLog(Files& files, const std::string& folder, uint64_t consistent_index) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  EtcdLog log;
  uint32_t crc = 0;
  for (const std::string& name : names) {
    if (!name.ends_with(".wal")) continue;
    const std::string path = folder + "/" + name;
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kExisting));
    REGENT_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
    if (size > kFileBytesMax) return absl::DataLossError(path + " is too large for a log file of etcd");
    std::string content(size, '\0');
    REGENT_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(0, content.data(), size));
    content.resize(read);
    const absl::Status status = ReadEtcdLogFile(content, consistent_index, &crc, &log);
    if (!status.ok()) return absl::DataLossError(path + ": " + std::string(status.message()));
  }
  return log;
}

}  // namespace regent::storage
