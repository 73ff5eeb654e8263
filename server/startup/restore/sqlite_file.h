// Reads one state of a SQLite database, with its write-ahead log PATH-wal. No file beside the database is created, changed
// or removed, so it may be on a read-only mount. If a program has the database open, the reader takes part in its locks.
//
// Errors: DataLoss if the file is damaged or does not fit the query; ResourceExhausted if the disk is full.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

struct sqlite3;
struct sqlite3_stmt;

namespace regent::server {

class SqliteRow {
 public:
  explicit SqliteRow(sqlite3_stmt* statement) : statement_(statement) {}
  std::string_view Bytes(int column) const;
  int64_t Number(int column) const;

 private:
  sqlite3_stmt* statement_;
};

class SqliteFile {
 public:
  // SQLite itself takes a missing or cut log for a shorter history.
  enum class Log : uint8_t { kFine, kMissing, kMalformed };

  // `scratch`: a directory for the files of large sorts.
  static absl::StatusOr<SqliteFile> Open(const std::string& path, const std::string& scratch);

  absl::Status ForEachRow(const std::string& query, absl::FunctionRef<absl::Status(SqliteRow)> visit) const;
  absl::StatusOr<int64_t> Number(const std::string& query) const;

  // Checks all pages, and that the indexes fit their tables.
  absl::Status CheckAll() const;
  // Checks the pages of one table, without its indexes. REQUIRES: it is called only once.
  absl::Status CheckTable(const std::string& table) const;
  // Call it after the last query. Aborted: a program has begun to write to the database meanwhile.
  absl::Status CheckUnchanged() const;

  Log log() const { return log_; }

 private:
  SqliteFile() = default;
  absl::Status Connect(const std::string& parameters, const std::string& scratch);
  absl::Status BeginReading() const;
  absl::Status Execute(const std::string& statement) const;
  absl::Status CheckIntegrity(const std::string& argument) const;
  absl::Status Error() const;

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_{nullptr, nullptr};
  std::string path_;
  std::optional<std::filesystem::file_time_type> unlocked_at_;  // the file's time, if no lock protects the reader
  Log log_ = Log::kFine;
};

}  // namespace regent::server
