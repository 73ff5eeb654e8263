#include "server/startup/restore/sqlite_file.h"

#include <endian.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <unistd.h>

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/strings/str_replace.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/startup/restore/container.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

// ---- SQLite log -----------------------------------------------------------------------------------------------------

// Detects damage in the write-ahead log of a SQLite database. SQLite treats the first invalid frame as the end of the
// log and reports no error, so a restore from such a database would silently lose the later commits.

constexpr size_t kPairBytes = 8;
constexpr size_t kHeaderSaltsAt = 16, kHeaderChecksumsAt = 24, kWalHeaderBytes = 32;
constexpr size_t kFrameCommitAt = 4, kFrameSaltsAt = 8, kFrameChecksumsAt = 16, kFramePageAt = 24;

uint32_t WalNumber(std::string_view bytes, size_t at, bool is_big_endian = true) {
  uint32_t number = 0;
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return is_big_endian ? be32toh(number) : le32toh(number);
}

// It runs through the header and all frames.
struct WalChecksum {
  bool is_big_endian = false;
  uint32_t first = 0, second = 0;

  void Add(std::string_view bytes) {
    for (size_t at = 0; at + kPairBytes <= bytes.size(); at += kPairBytes) {
      first += WalNumber(bytes, at, is_big_endian) + second;
      second += WalNumber(bytes, at + 4, is_big_endian) + first;
    }
  }
  bool IsAt(std::string_view bytes, size_t at) const {
    return WalNumber(bytes, at) == first && WalNumber(bytes, at + 4) == second;
  }
};

absl::StatusOr<bool> ReachesAllCommits(storage::File& file, size_t page_bytes, std::string_view salts,
                                       WalChecksum checksum) {
  std::string buffer(kFramePageAt + page_bytes, '\0');
  const std::string_view frame = buffer;
  bool has_ended = false;  // for SQLite
  for (uint64_t offset = kWalHeaderBytes;; offset += frame.size()) {
    REGENT_ASSIGN_OR_RETURN(const size_t size, file.ReadAt(offset, buffer.data(), buffer.size()));
    if (size < frame.size()) return size == 0;
    checksum.Add(frame.substr(0, kFrameSaltsAt));
    checksum.Add(frame.substr(kFramePageAt));
    const bool has_salts = frame.substr(kFrameSaltsAt, kPairBytes) == salts;
    const bool has_checksum = checksum.IsAt(frame, kFrameChecksumsAt);
    has_ended = has_ended || !has_salts || !has_checksum;
    if (has_ended && (has_salts || has_checksum) && WalNumber(frame, kFrameCommitAt) != 0) return false;
  }
}

// Returns false if the log at `path` is truncated, or has a commit that SQLite would not reach. Leftover frames from an
// earlier use of the file, and the frames of an uncommitted transaction, are not damage. `page_bytes` is the database's
// page size. REQUIRES: no program writes the log.
absl::StatusOr<bool> IsWholeSqliteLog(const std::string& path, size_t page_bytes) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                          storage::ReadOnlyPosixFiles().Open(path, storage::OpenMode::kExisting));
  std::string header(kWalHeaderBytes, '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t size, file->ReadAt(0, header.data(), header.size()));
  if (size < header.size()) return size == 0;
  WalChecksum checksum{.is_big_endian = WalNumber(header, 0) % 2 == 1};
  checksum.Add(header.substr(0, kHeaderChecksumsAt));
  if (!header.starts_with("\x37\x7f\x06") || !checksum.IsAt(header, kHeaderChecksumsAt)) return false;
  return ReachesAllCommits(*file, page_bytes, header.substr(kHeaderSaltsAt, kPairBytes), checksum);
}

// ---- SQLite file ----------------------------------------------------------------------------------------------------

constexpr size_t kSqliteHeaderBytes = 100;
constexpr size_t kJournalModeAt = 18;  // 2: with a write-ahead log
constexpr int kBusyMilliseconds = 10'000;

// Each program that uses a write-ahead log holds a lock in its index, PATH-shm.
bool IsOpenElsewhere(const std::string& path) {
  const int index = open((path + "-shm").c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (index < 0) return false;
  struct flock lock {};
  lock.l_type = F_WRLCK;
  const bool is_locked = fcntl(index, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  close(index);
  return is_locked;
}

// Even a reader would give the log the owner and the mode of the database.
void KeepOwnersAndModes() {
  sqlite3_vfs* const system = sqlite3_vfs_find(nullptr);
  system->xSetSystemCall(system, "fchown", reinterpret_cast<sqlite3_syscall_ptr>(+[](int, uid_t, gid_t) { return 0; }));
  system->xSetSystemCall(system, "fchmod", reinterpret_cast<sqlite3_syscall_ptr>(+[](int, mode_t) { return 0; }));
}

}  // namespace

std::string_view SqliteRow::Bytes(int column) const {
  const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(statement_, column));
  return {bytes, static_cast<size_t>(sqlite3_column_bytes(statement_, column))};
}

int64_t SqliteRow::Number(int column) const { return sqlite3_column_int64(statement_, column); }

absl::StatusOr<SqliteFile> SqliteFile::Open(const std::string& path, const std::string& scratch) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return absl::DataLossError("it is not a regular file");
  REGENT_ASSIGN_OR_RETURN(const std::string head, ReadHeadOfFile(path));
  // SQLite would delete the log of an empty database.
  if (head.size() < kSqliteHeaderBytes) return absl::DataLossError("it ends within its header");
  SqliteFile file;
  file.path_ = std::filesystem::canonical(path, ignored);
  const std::string wal = file.path_ + "-wal";
  const absl::StatusOr<std::string> wal_head = ReadHeadOfFile(wal);
  if (!wal_head.ok() && !absl::IsNotFound(wal_head.status())) return wal_head.status();
  if (!wal_head.ok() && head[kJournalModeAt] == 2) file.log_ = Log::kMissing;

  const bool uses_locks = wal_head.ok()
                              ? IsOpenElsewhere(file.path_)
                              : file.log_ == Log::kFine && std::filesystem::exists(file.path_ + "-journal", ignored);
  if (uses_locks) {
    REGENT_RETURN_IF_ERROR(file.Connect("readonly_shm=1", scratch));
  } else {
    // "immutable" creates no log, but would ignore one. In exclusive mode, the log's index is in memory instead of PATH-shm.
    file.unlocked_at_ = std::filesystem::last_write_time(path, ignored);
    REGENT_RETURN_IF_ERROR(file.Connect(wal_head.value_or("").empty() ? "immutable=1" : "vfs=unix-none", scratch));
    REGENT_RETURN_IF_ERROR(file.Execute("PRAGMA locking_mode=EXCLUSIVE"));
  }
  REGENT_RETURN_IF_ERROR(file.BeginReading());

  REGENT_ASSIGN_OR_RETURN(const int64_t page_size, file.Number("PRAGMA page_size"));
  const auto page_bytes = static_cast<uint64_t>(page_size);
  // SQLite would fill a last page that is cut with zeroes.
  if (std::filesystem::file_size(path, ignored) % page_bytes != 0) return absl::DataLossError("it ends within a page");
  if (!uses_locks && wal_head.ok()) {
    REGENT_ASSIGN_OR_RETURN(const bool is_whole, IsWholeSqliteLog(wal, page_bytes));
    if (!is_whole) file.log_ = Log::kMalformed;
  }
  return file;
}

absl::Status SqliteFile::Connect(const std::string& parameters, const std::string& scratch) {
  KeepOwnersAndModes();
  const std::string uri =
      "file://" + absl::StrReplaceAll(path_, {{"%", "%25"}, {"?", "%3f"}, {"#", "%23"}}) + "?" + parameters;
  sqlite3* opened = nullptr;
  const int result = sqlite3_open_v2(uri.c_str(), &opened, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, nullptr);
  database_ = {opened, sqlite3_close};
  if (result != SQLITE_OK) return Error();
  sqlite3_db_config(opened, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  sqlite3_busy_timeout(opened, kBusyMilliseconds);
  // The file must not bring queries of its own.
  sqlite3_db_config(opened, SQLITE_DBCONFIG_ENABLE_VIEW, 0, nullptr);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
  sqlite3_limit(opened, SQLITE_LIMIT_LENGTH, static_cast<int>(api::kMaxRequestBytesMax));
  return Execute("PRAGMA temp_store_directory='" + absl::StrReplaceAll(scratch, {{"'", "''"}}) + "'");
}

// A reader that may not write the log's index is turned away while a writer changes it, and SQLite does not try again.
absl::Status SqliteFile::BeginReading() const {
  constexpr int kPauseMilliseconds = 10;
  for (int waited = 0;; waited += sqlite3_sleep(kPauseMilliseconds)) {
    absl::Status begun = Execute("PRAGMA cell_size_check=ON; BEGIN; SELECT COUNT(*) FROM sqlite_schema");
    const int error = sqlite3_extended_errcode(database_.get());
    const bool is_passing = error == SQLITE_READONLY_RECOVERY || error == SQLITE_READONLY_CANTINIT;
    if (!is_passing || waited >= kBusyMilliseconds) return begun;
    Execute("ROLLBACK").IgnoreError();
  }
}

absl::Status SqliteFile::ForEachRow(const std::string& query, absl::FunctionRef<absl::Status(SqliteRow)> visit) const {
  sqlite3_stmt* prepared = nullptr;
  if (sqlite3_prepare_v2(database_.get(), query.c_str(), -1, &prepared, nullptr) != SQLITE_OK) return Error();
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> statement(prepared, sqlite3_finalize);
  int step = SQLITE_ROW;
  while ((step = sqlite3_step(prepared)) == SQLITE_ROW) REGENT_RETURN_IF_ERROR(visit(SqliteRow(prepared)));
  return step == SQLITE_DONE ? absl::OkStatus() : Error();
}

absl::StatusOr<int64_t> SqliteFile::Number(const std::string& query) const {
  int64_t number = 0;
  REGENT_RETURN_IF_ERROR(ForEachRow(query, [&number](SqliteRow row) {
    number = row.Number(0);
    return absl::OkStatus();
  }));
  return number;
}

absl::Status SqliteFile::CheckAll() const { return CheckIntegrity("1"); }

// SQLite checks a table only together with its indexes. An "imposter" is a second table on the same pages, which has no
// indexes and exists only in this connection. If SQLite lacks this feature, the statement fails as a write.
absl::Status SqliteFile::CheckTable(const std::string& table) const {
  REGENT_ASSIGN_OR_RETURN(const int64_t root,
                          Number("SELECT rootpage FROM sqlite_schema WHERE name = '" + table + "'"));
  sqlite3_test_control(SQLITE_TESTCTRL_IMPOSTER, database_.get(), "main", 1, static_cast<int>(root));
  const absl::Status created = Execute("CREATE TABLE without_indexes(id INTEGER PRIMARY KEY)");
  sqlite3_test_control(SQLITE_TESTCTRL_IMPOSTER, database_.get(), "main", 0, 0);
  return created.ok() ? CheckIntegrity("without_indexes") : created;
}

absl::Status SqliteFile::CheckUnchanged() const {
  std::error_code ignored;
  if (!unlocked_at_.has_value() || unlocked_at_ == std::filesystem::last_write_time(path_, ignored))
    return absl::OkStatus();
  return absl::AbortedError(path_ + " changed while it was read. Stop the program that uses it, and restore again");
}

absl::Status SqliteFile::Execute(const std::string& statement) const {
  const int result = sqlite3_exec(database_.get(), statement.c_str(), nullptr, nullptr, nullptr);
  return result == SQLITE_OK ? absl::OkStatus() : Error();
}

absl::Status SqliteFile::CheckIntegrity(const std::string& argument) const {
  return ForEachRow("PRAGMA integrity_check(" + argument + ")", [](SqliteRow row) {
    const std::string outcome = absl::StrReplaceAll(std::string(row.Bytes(0)), {{"*** in database main ***\n", ""}});
    if (outcome == "ok") return absl::OkStatus();
    return absl::DataLossError("SQLite says: " + outcome.substr(0, outcome.find('\n')));
  });
}

absl::Status SqliteFile::Error() const {
  if (sqlite3_errcode(database_.get()) == SQLITE_FULL)
    return absl::ResourceExhaustedError("sorting the keys needs more free space on the disk of the data directory");
  return absl::DataLossError(std::string("SQLite says: ") + sqlite3_errmsg(database_.get()));
}

}  // namespace regent::server
