// Reads a consistent snapshot of another program's SQLite database, including its write-ahead log PATH-wal, so that a
// restore can import kine's data. The reader creates, changes and removes no file in the database's directory, so the
// database may be on a read-only mount. If a program has the database open, the reader takes part in SQLite's locking.
//
// Errors: DataLoss if the file is damaged or its schema does not fit the query; ResourceExhausted if the disk is full.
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

// One row of a query's result, valid only during its visit. Columns count from 0.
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
  // The state of the write-ahead log. SQLite itself reports no error if the log is missing or truncated; it only shows
  // an older state of the database.
  enum class Log : uint8_t { kFine, kMissing, kMalformed };

  // Opens the database, and begins the read transaction that all queries share. `scratch` is a directory for the
  // temporary files of large sorts.
  static absl::StatusOr<SqliteFile> Open(const std::string& path, const std::string& scratch);

  // Runs the SQL `query`, and visits each row of the result. Stops at the first error of `visit`, and returns it.
  absl::Status ForEachRow(const std::string& query, absl::FunctionRef<absl::Status(SqliteRow)> visit) const;
  // Runs a query whose result is a single integer.
  absl::StatusOr<int64_t> Number(const std::string& query) const;

  // Checks all pages, and that the indexes fit their tables.
  absl::Status CheckAll() const;
  // Checks the pages of one table, without its indexes. REQUIRES: it is called only once.
  absl::Status CheckTable(const std::string& table) const;
  // Call it after the last query. Aborted: a program has written to the database while no lock protected the reader, so
  // the results may be inconsistent.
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
  std::optional<std::filesystem::file_time_type> unlocked_at_;  // the file's mtime at Open, if no lock is held
  Log log_ = Log::kFine;
};

}  // namespace regent::server
