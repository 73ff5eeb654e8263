// Reads a changed archive: names, sealed objects, zstd frames and records. Checks that listing, verifying and importing end
// with a result or an error, and that an imported store works.
//
// The input has changes of a valid archive, 4 bytes each: the object, the layer, a position and a new byte. Sealing comes
// after the changes, so that they get past the authentication. The input is also read as a name, an object, records and a time.
#include <sodium.h>
#include <zstd.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "api/contract/auth_wire.h"
#include "glog/logging.h"
#include "server/startup/restore/archive_target.h"
#include "storage/archive/archive_import.h"
#include "storage/archive/verify.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"
#include "storage/state/state_machine.h"
#include "tests/server/features/archive/map_bucket.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_engine.h"

namespace regent::storage {
namespace {

constexpr ArchiveKey kFuzzKey{};
enum Layer : uint8_t { kName, kRecords, kFrame, kSealed, kLayers };

std::string Encoded(const std::vector<ArchiveRecord>& records) {
  std::string bytes;
  for (const ArchiveRecord& record : records) AppendRecord(bytes, record);
  return bytes;
}

std::string SealFrame(const std::string& name, const std::string& frame) {
  const auto bytes = [](const std::string& text) { return reinterpret_cast<const unsigned char*>(text.data()); };
  const std::string nonce(crypto_aead_xchacha20poly1305_ietf_NPUBBYTES, 'n');
  std::string sealed(frame.size() + crypto_aead_xchacha20poly1305_ietf_ABYTES, '\0');
  crypto_aead_xchacha20poly1305_ietf_encrypt(reinterpret_cast<unsigned char*>(sealed.data()), nullptr, bytes(frame),
                                             frame.size(), bytes(name), name.size(), nullptr, bytes(nonce),
                                             kFuzzKey.bytes.data());
  return std::string(kArchiveMagic) + nonce + sealed;
}

class ChangedArchive {
 public:
  explicit ChangedArchive(std::string_view changes) : changes_(changes) {
    const auto put = [](std::string_view key, int64_t created, int64_t revision, int64_t version) {
      return Encoded(
          {ChangeRecord{{revision, 0}, key, api::EncodeKeyValueRest({created}, {revision}, version, "v", {7})}});
    };
    const std::string users = Encoded({AuthRecord{false, 3}, RoleRecord{"r", api::EncodeRole("r", {{{.key = "a"}}})},
                                       UserRecord{"root", api::EncodeUser("root", {.roles = {"r", "root"}})}});
    AddBase({1, 3, 10, 0, 1}, put("a", 2, 2, 1) + put("b", 3, 3, 1) + Encoded({LeaseRecord{7, 9}}), users);
    Add(SeriesKind::kLog, {2, 5, 20, 1, 2}, 0, false, put("a", 2, 4, 2));
    Add(SeriesKind::kLog, {2, 5, 20, 1, 2}, 1, true, Encoded({ChangeRecord{{5, 0}, "b", ""}, TimeNote{15, 4}}));
    AddBase({2, 5, 20, 1, 2}, put("a", 2, 4, 2), users);
    Add(SeriesKind::kLog, {3, 6, 30, 2, 3}, 0, true, put("c", 6, 6, 1) + users);
    Add(SeriesKind::kLog, {4, 7, 40, 3, 4}, 0, true, put("c", 6, 7, 2));
  }

  MapBucket bucket;

 private:
  std::string Changed(Layer layer, std::string bytes) const {
    for (size_t at = 0; at + 3 < changes_.size(); at += 4) {
      const auto byte = [&](size_t offset) { return static_cast<uint8_t>(changes_[at + offset]); };
      if (byte(0) % 8 != object_ || byte(1) % kLayers != layer) continue;
      const char letter = layer == kName ? "0123456789abcdef"[byte(3) % 16] : changes_[at + 3];
      bytes.replace(byte(2) % (bytes.size() + 1), byte(1) < 240 ? 1 : 0, 1, letter);
    }
    return bytes;
  }

  // Returns the changed records.
  std::string Add(SeriesKind kind, const RestorePoint& restore_point, uint32_t part, bool is_end,
                  const std::string& valid) {
    const std::string name =
        Changed(kName, ObjectName{{kFuzzKey.NewTimeline(0), kind, restore_point}, part, is_end}.Text());
    std::string records = Changed(kRecords, valid);
    std::string frame(ZSTD_compressBound(records.size()), '\0');
    frame.resize(ZSTD_compress(frame.data(), frame.size(), records.data(), records.size(), 1));
    bucket.objects[name] = Changed(kSealed, SealFrame(name, Changed(kFrame, frame)));
    ++object_;
    return records;
  }

  // The totals fit the changed keys.
  void AddBase(const RestorePoint& restore_point, const std::string& keys, const std::string& users) {
    TotalsRecord totals;
    const auto count = [&](const ArchiveRecord& record, std::string_view bytes) {
      if (std::holds_alternative<ChangeRecord>(record)) totals = {totals.keys + 1, totals.sum + ShortHash(bytes)};
      return absl::OkStatus();
    };
    VisitRecords("", Add(SeriesKind::kBase, restore_point, 0, false, keys), count).IgnoreError();
    Add(SeriesKind::kBase, restore_point, 1, true, users + Encoded({FirstKeyRecord{"a"}, totals}));
  }

  const std::string_view changes_;
  int object_ = 0;
};

bool Imports(const ArchiveSource& source, const RestorePlan& plan, const ScratchFile& scratch) {
  const auto engine = std::make_shared<MemoryEngine>(std::make_shared<MemoryDisk>());
  if (!ImportArchive(source, plan, scratch, *engine, "1.0.0").ok()) return false;
  const Command revoke{.request = {.node = 1, .sequence = 1}, .body = api::LeaseRevokeRequest{.id = {7}}};
  const std::array turn = {
      raft::Entry{.index = {2}, .term = {1}, .type = raft::EntryType::kNormal, .data = EncodeCommand(revoke)}};
  StateMachine::Open(engine, {}).value()->Apply(turn, nullptr);
  return true;
}

void ReadChangedArchive(const std::string& input) {
  if (const auto name = ParseObjectName(input); name.has_value()) CHECK_EQ(name->Text(), input);
  CHECK(!Unseal(kFuzzKey, "name", input).ok());
  VisitRecords("name", input, [](const ArchiveRecord&, std::string_view) { return absl::OkStatus(); }).IgnoreError();
  CHECK_GT(server::ParsePointInTime(input, 1'000'000).value_or(1), 0);

  ChangedArchive archive(input);
  const absl::StatusOr<Catalog> catalog = ReadCatalog(archive.bucket, kFuzzKey);
  if (!input.empty() && !catalog.ok()) return;
  const ArchiveSource source{archive.bucket, kFuzzKey};
  testing::MemoryDisk disk;
  const ScratchFile scratch{disk, "/sorted"};
  bool works = VerifyArchive(source, catalog.value(), scratch).value().problems.empty();
  for (const RestoreTarget& target : {RestoreTarget{}, {.revision = 3}, {.time = 17}, {.time = 35, .timeline = 3}}) {
    const absl::StatusOr<RestorePlan> plan = PlanRestore(source, *catalog, target);
    works = plan.ok() && Imports(source, *plan, scratch) && works;
  }
  CHECK(works || !input.empty()) << "the unchanged archive is refused";
}

}  // namespace
}  // namespace regent::storage

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size <= 4096) regent::storage::ReadChangedArchive(std::string(data, data + size));
  return 0;
}
