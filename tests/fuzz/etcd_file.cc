// Reads damaged files of etcd: its database file, which is also imported into a store, a file of its log, and a request
// in it. Checks that this ends with a result or an error, without a crash.
//
// The first byte selects the kind of file. The others are changes of a valid file, 3 bytes each: a position and a new
// byte. The checksums are corrected afterwards, so that mutations reach the code behind them.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/wire.h"
#include "storage/disk/log_bytes.h"
#include "storage/etcd_file/bolt_format.h"
#include "storage/etcd_file/bolt_reader.h"
#include "storage/etcd_file/bolt_writer.h"
#include "storage/etcd_file/etcd_import.h"
#include "storage/etcd_file/etcd_log.h"
#include "storage/etcd_file/etcd_replay.h"
#include "storage/etcd_file/etcd_rows.h"
#include "storage/state/state_machine.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_engine.h"

namespace regent::storage {
namespace {

using FuzzRows = std::vector<std::pair<EtcdBucket, std::pair<std::string, std::string>>>;

FuzzRows MakeRows() {
  FuzzRows rows;
  rows.push_back({EtcdBucket::kAlarm, {EncodeEtcdAlarm({.member_id = 1, .alarm = api::AlarmType::kNoSpace}), ""}});
  for (int64_t revision = 2; revision < 60; ++revision) {
    const std::string key = "key" + std::to_string(revision % 7);
    const bool deletes = revision % 11 == 0;
    const std::string rest = api::EncodeKeyValueRest({revision}, {revision}, 1, "value", {revision % 3});
    rows.push_back({EtcdBucket::kKey,
                    {EncodeEtcdRevision({{revision, 0}, deletes ? VersionKind::kTombstone : VersionKind::kValue}),
                     api::EncodeKeyValue(key, deletes ? "" : rest)}});
  }
  rows.push_back({EtcdBucket::kLease, {EncodeEtcdNumber(1), EncodeEtcdLease(1, 60)}});
  rows.push_back({EtcdBucket::kMeta, {"finishedCompactRev", EncodeEtcdRevision({{20, 0}})}});
  return rows;
}

std::string MakeDatabase() {
  const std::vector<std::string> buckets(kEtcdBuckets.begin(), kEtcdBuckets.end());
  const auto add_all = [rows = MakeRows()](BoltWriter& writer) {
    for (const auto& [bucket, row] : rows) {
      writer.Add(static_cast<size_t>(bucket), row.first, row.second.size(), row.second);
    }
    return writer.Finish();
  };
  BoltWriter plan(buckets);
  const BoltLayout layout = add_all(plan);
  std::string file;
  BoltWriter writer(buckets, layout, &file);
  add_all(writer);
  return file;
}

void Change(std::string& content, const uint8_t* data, size_t size) {
  for (size_t i = 0; i + 2 < size; i += 3) {
    content[(size_t{data[i]} << 8 | data[i + 1]) % content.size()] = static_cast<char>(data[i + 2]);
  }
}

void ReadDatabase(const uint8_t* data, size_t size) {
  static const std::string kValid = MakeDatabase();
  std::string content = kValid;
  Change(content, data, size);
  for (const size_t page : {size_t{0}, bolt::kPageBytes}) {
    const std::string_view meta = std::string_view(content).substr(page + bolt::kHeaderBytes, 56);
    PutU64(content.data() + page + bolt::kHeaderBytes + 56, bolt::Fnv1a(meta));
  }
  testing::MemoryDisk disk;
  const std::unique_ptr<File> file = *disk.Open("/db", OpenMode::kCreateNew);
  if (!file->WriteAt(0, content).ok()) std::abort();
  const auto reader = BoltReader::Open(*file);
  if (!reader.ok()) return;
  const auto engine = std::make_shared<MemoryEngine>(std::make_shared<MemoryDisk>(), 1);
  if (ImportEtcdFile(**reader, *engine, {}).ok() && !StateMachine::Open(engine, {}).ok()) std::abort();
}

void ReadLog(const uint8_t* data, size_t size) {
  // An entry with index 5 and data "x": a record without a valid checksum, which mutations may reach.
  static const std::string kValid("\x0a\0\0\0\0\0\0\0\x08\x02\x10\x00\x1a\x04\x18\x05\x22\x00\0\0\0\0\0\0\0\0", 26);
  std::string content = kValid;
  Change(content, data, size);
  uint32_t crc = 0;
  EtcdLog log;
  ReadEtcdLogFile(content, 0, &crc, &log).IgnoreError();
  ReadEtcdLogFile(std::string_view(reinterpret_cast<const char*>(data), size), 0, &crc, &log).IgnoreError();
}

// Replays a changed transaction, and the input itself, on the valid database.
void ReplayRequests(const uint8_t* data, size_t size) {
  // If the version of key1 is 0, put it with lease 1; otherwise, delete x in a nested transaction.
  std::string request =
      "\x32\x1f\x0a\x06\x1a\x04key1\x12\x0a\x12\x08\x0a\x04key1\x18\x01\x1a\x09\x22\x07\x12\x05\x1a\x03\x0a\x01x";
  Change(request, data, size);
  static const std::string kValid = MakeDatabase();
  testing::MemoryDisk disk;
  const std::unique_ptr<File> file = *disk.Open("/db", OpenMode::kCreateNew);
  if (!file->WriteAt(0, kValid).ok()) std::abort();
  const std::unique_ptr<BoltReader> reader = *BoltReader::Open(*file);
  const auto engine = std::make_shared<MemoryEngine>(std::make_shared<MemoryDisk>(), 1);
  const std::string disarm = "\x52\x06\x08\x02\x10\x01\x18\x01";
  if (!ImportEtcdFile(*reader, *engine, {}).ok()) std::abort();
  for (const std::string& entry : {disarm, request, std::string(data, data + size)}) {
    if (!ReplayChangesNothing(std::vector<EtcdEntry>{{.data = entry}}, engine).ok()) std::abort();
  }
}

}  // namespace
}  // namespace regent::storage

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0 || size > 4096) return 0;
  switch (data[0] % 8) {
    case 0:
      regent::storage::ReadLog(data + 1, size - 1);
      break;
    case 1:
      regent::storage::ReplayRequests(data + 1, size - 1);
      break;
    default:
      regent::storage::ReadDatabase(data + 1, size - 1);
  }
  return 0;
}
