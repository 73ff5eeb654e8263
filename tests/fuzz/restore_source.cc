// Gives `regent restore` damaged containers, databases of kine and lists of backups, and arbitrary arguments. Each is read or
// refused. An imported store opens, the source does not change, and no file appears outside the scratch directory.
//
// The first byte selects the kind of input. For a container, lines name its files. For all files, the rest is a list of changes of
// a valid one, 3 bytes each: a position and a new byte.
#include <archive.h>
#include <archive_entry.h>
#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_split.h"
#include "glog/logging.h"
#include "server/base/runtime/gzip.h"
#include "server/startup/restore/kine_file.h"
#include "server/startup/restore/microk8s_archive.h"
#include "server/startup/restore/restore_arguments.h"
#include "server/startup/restore/source_file.h"
#include "storage/backup/backup_folder.h"
#include "storage/disk/checked_file.h"
#include "storage/state/state_machine.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_engine.h"

namespace regent::server {
namespace {

enum class InputKind : uint8_t { kTar, kTarInGzip, kZip, kZipInTar, kKine, kKineLog, kBackupList, kArguments, kCount };

using FilesByName = std::map<std::string, std::string>;

struct TemporaryDirectory {
  TemporaryDirectory() { PCHECK(mkdtemp(path.data()) != nullptr); }
  ~TemporaryDirectory() { std::filesystem::remove_all(path); }

  // It ignores directories.
  FilesByName Read() const {
    FilesByName files;
    for (const auto& entry : std::filesystem::directory_iterator(path)) {
      if (entry.is_directory()) continue;
      std::string& content = files[entry.path().filename()];
      content.resize(entry.file_size());
      std::ifstream(entry.path()).read(content.data(), std::ssize(content));
    }
    return files;
  }

  std::string path = std::filesystem::temp_directory_path() / "restore-XXXXXX";
};

std::string Changed(std::string content, std::string_view changes) {
  for (; changes.size() >= 3; changes.remove_prefix(3))
    content[(static_cast<uint8_t>(changes[0]) * 256U + static_cast<uint8_t>(changes[1])) % content.size()] = changes[2];
  return content;
}

// Three keys. The newest rows are only in the log.
FilesByName MakeKineFiles() {
  const TemporaryDirectory directory;
  sqlite3* database = nullptr;
  CHECK_EQ(sqlite3_open((directory.path + "/source").c_str(), &database), SQLITE_OK);
  const char* const statements = R"(
    PRAGMA page_size=512; PRAGMA journal_mode=WAL;
    CREATE TABLE kine(id INTEGER PRIMARY KEY AUTOINCREMENT, name, created, deleted, create_revision, lease, value);
    CREATE INDEX by_name ON kine(name); CREATE INDEX by_name_id ON kine(name, id); CREATE INDEX gone ON kine(id, deleted);
    INSERT INTO kine VALUES (1, 'compact_rev_key', 1, 0, 0, 0, ''), (2, '/a', 1, 0, 0, 0, zeroblob(600)),
                            (3, '/b', 1, 0, 0, 60, 'b'), (4, '/c', 1, 0, 0, 0, 'c'), (5, '/c', 0, 1, 4, 0, 'c');
    PRAGMA wal_checkpoint(TRUNCATE);
    INSERT INTO kine VALUES (6, '/b', 0, 0, 3, 60, 'b2'); INSERT INTO kine VALUES (7, '/d', 1, 0, 0, 0, 'd'))";
  CHECK_EQ(sqlite3_exec(database, statements, nullptr, nullptr, nullptr), SQLITE_OK);
  FilesByName files = directory.Read();
  sqlite3_close(database);
  files.erase("source-shm");
  return files;
}

const FilesByName& KineFiles() {
  static const FilesByName kFiles = MakeKineFiles();
  return kFiles;
}

std::string Pack(const FilesByName& files, int (*set_format)(archive*)) {
  std::string packed(1 << 20, '\0');
  size_t used = 0;
  archive* const writer = archive_write_new();
  set_format(writer);
  CHECK_EQ(archive_write_open_memory(writer, packed.data(), packed.size(), &used), ARCHIVE_OK);
  for (const auto& [name, content] : files) {
    archive_entry* const entry = archive_entry_new();
    archive_entry_set_pathname(entry, name.c_str());
    archive_entry_set_mode(entry, AE_IFREG | 0600);
    archive_entry_set_size(entry, std::ssize(content));
    if (archive_write_header(writer, entry) >= ARCHIVE_WARN) archive_write_data(writer, content.data(), content.size());
    archive_entry_free(entry);
  }
  archive_write_free(writer);
  packed.resize(used);
  return packed;
}

// The names end at the first zero byte.
std::string MakeContainer(InputKind kind, std::string_view input) {
  constexpr size_t kFilesMax = 16;
  const std::string names(input.substr(0, input.find('\0')));
  const std::string_view changes = input.substr(std::min(input.size(), names.size() + 1));
  FilesByName files;
  for (const absl::string_view line : absl::StrSplit(names, '\n', absl::SkipEmpty())) {
    const std::string name(line);
    if (files.size() == kFilesMax) break;
    files[name] = name.ends_with("db")     ? KineFiles().at("source")
                  : name.ends_with("-wal") ? KineFiles().at("source-wal")
                                           : name;
  }
  if (files.empty())
    files = {{"b/0.key", "/a"}, {"b/0.data", "a"}, {"b/1.key", "/registry/events/b"}, {"b/1.data", "b"}};
  if (kind == InputKind::kTar) return Changed(Pack(files, archive_write_set_format_gnutar), changes);
  if (kind == InputKind::kTarInGzip)
    return Changed(GzipCompress(Pack(files, archive_write_set_format_gnutar)), changes);
  const std::string zip = Changed(Pack(files, archive_write_set_format_zip), changes);
  return kind == InputKind::kZip ? zip : Pack({{"inner.zip", zip}}, archive_write_set_format_gnutar);
}

// etcd_file.cc has etcd's formats.
size_t ImportKeysOf(const RestoreSource& source, const std::string& scratch) {
  if (source.kind != SourceKind::kKine && source.kind != SourceKind::kMicroK8s) return 0;
  const auto engine = std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>(), 1);
  KeyImport import(*engine, uint64_t{1} << 40);
  std::vector<std::string> warnings;
  const absl::StatusOr<int64_t> newest = source.kind == SourceKind::kKine
                                             ? ReadKineFile(source.path, scratch, import, warnings)
                                             : ReadMicroK8sArchive(source.path, source.inner, import, warnings);
  if (!newest.ok() || !import.Finish(*newest).ok()) return 0;
  const auto store = storage::StateMachine::Open(engine, {}).value();
  const std::string all(1, '\0');
  CHECK_EQ(store->view()->Range({.key = all, .range_end = all}).value().count, static_cast<int64_t>(import.keys()));
  return import.keys();
}

size_t RestoreFiles(const FilesByName& files) {
  const TemporaryDirectory directory;
  const std::string scratch = directory.path + "/scratch";
  std::filesystem::create_directory(scratch);
  for (const auto& [name, content] : files) std::ofstream(directory.path + "/" + name) << content;
  const absl::StatusOr<RestoreSource> source = LocateSource(directory.path + "/source", scratch);
  const size_t keys = source.ok() ? ImportKeysOf(*source, scratch) : 0;
  CHECK(directory.Read() == files);
  CHECK_EQ(std::distance(std::filesystem::directory_iterator(directory.path), {}), std::ssize(files) + 1);
  return keys;
}

// The checksum is corrected, so that the changes reach the parser.
size_t ReadBackupList(std::string_view changes) {
  testing::MemoryDisk disk;
  CHECK(disk.CreateFolder("/b").ok());
  CHECK(storage::WriteBackupFile(disk, "/b", 1, {.files = {{"000007.sst", 1, 2, 3}, {"CURRENT", 4, 5, 6}}}).ok());
  const std::string lines = storage::ReadCheckedFile(disk, "/b", "backup-000001").value().value();
  CHECK(storage::ReplaceCheckedFile(disk, "/b", "changed", Changed(lines, changes)).ok());
  const storage::Backup backup = storage::ReadBackup(disk, "/b/changed").value_or(storage::Backup());
  for (const storage::StoredFile& file : backup.files) CHECK(!file.name.contains('/'));
  return backup.files.size();
}

}  // namespace

// Returns the number of keys, files or commands that were accepted.
size_t CountRestored(std::string_view input) {
  const auto kind = static_cast<InputKind>(static_cast<uint8_t>(input[0]) % static_cast<uint8_t>(InputKind::kCount));
  input.remove_prefix(1);
  if (kind == InputKind::kBackupList) return ReadBackupList(input);
  if (kind == InputKind::kArguments) {
    const ParsedRestore parsed = ParseRestore(absl::StrSplit(std::string(input), '\n'));
    CHECK_EQ(parsed.arguments.has_value() || parsed.help, parsed.error.empty());
    return parsed.arguments.has_value() ? 1 : 0;
  }
  if (kind != InputKind::kKine && kind != InputKind::kKineLog)
    return RestoreFiles({{"source", MakeContainer(kind, input)}});
  const std::string &database = KineFiles().at("source"), &log = KineFiles().at("source-wal");
  if (kind == InputKind::kKine) return RestoreFiles({{"source", Changed(database, input)}});
  return RestoreFiles(
      {{"source", database}, {"source-wal", Changed(log, input).substr(0, log.size() - input.size() % 3)}});
}

}  // namespace regent::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0 && size <= 4096) regent::server::CountRestored({reinterpret_cast<const char*>(data), size});
  return 0;
}
