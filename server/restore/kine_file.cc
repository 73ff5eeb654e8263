#include "server/restore/kine_file.h"

#include <sqlite3.h>

#include <filesystem>
#include <memory>
#include <string_view>
#include <system_error>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_replace.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"

namespace regent::server {
namespace {

using Database = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;
using Statement = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

constexpr const char* kCurrentRows = R"(
  SELECT name, value, CASE WHEN created THEN id ELSE create_revision END, id, lease FROM kine
  WHERE id IN (SELECT MAX(id) FROM kine GROUP BY name) AND NOT deleted
    AND name NOT IN ('compact_rev_key', 'compact_rev_key_apiserver', '/registry/health')
  ORDER BY id)";

absl::Status SqliteError(sqlite3* database) {
  return absl::DataLossError(std::string("SQLite says: ") + sqlite3_errmsg(database));
}

std::string_view ColumnBytes(sqlite3_stmt* row, int column) {
  const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(row, column));
  return {bytes, static_cast<size_t>(sqlite3_column_bytes(row, column))};
}

absl::Status ForEachRow(sqlite3* database, const char* query, absl::FunctionRef<absl::Status(sqlite3_stmt*)> visit) {
  sqlite3_stmt* prepared = nullptr;
  if (sqlite3_prepare_v2(database, query, -1, &prepared, nullptr) != SQLITE_OK) return SqliteError(database);
  const Statement statement(prepared, sqlite3_finalize);
  int step = SQLITE_ROW;
  while ((step = sqlite3_step(prepared)) == SQLITE_ROW) REGENT_RETURN_IF_ERROR(visit(prepared));
  return step == SQLITE_DONE ? absl::OkStatus() : SqliteError(database);
}

absl::StatusOr<Database> OpenDatabase(const std::string& path) {
  std::error_code ignored;
  const std::string real = std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
  // Without "immutable", SQLite would create its two other files beside the database.
  const bool has_log =
      std::filesystem::exists(real + "-wal", ignored) || std::filesystem::exists(real + "-journal", ignored);
  const std::string uri = "file://" + absl::StrReplaceAll(real, {{"%", "%25"}, {"?", "%3f"}, {"#", "%23"}}) +
                          (has_log ? "" : "?immutable=1");
  sqlite3* opened = nullptr;
  const int result = sqlite3_open_v2(uri.c_str(), &opened, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, nullptr);
  Database database(opened, sqlite3_close);
  if (result != SQLITE_OK) return SqliteError(opened);
  // The file must not bring queries of its own.
  sqlite3_db_config(opened, SQLITE_DBCONFIG_ENABLE_VIEW, 0, nullptr);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
  sqlite3_limit(opened, SQLITE_LIMIT_LENGTH, static_cast<int>(api::kMaxRequestBytesMax));
  return database;
}

}  // namespace

absl::StatusOr<int64_t> ReadKineFile(const std::string& path, KeyImport& import) {
  REGENT_ASSIGN_OR_RETURN(const Database database, OpenDatabase(path));
  // One transaction, so that all queries see the same state if kine still runs.
  if (sqlite3_exec(database.get(), "BEGIN", nullptr, nullptr, nullptr) != SQLITE_OK) return SqliteError(database.get());
  int64_t revision = 0;
  REGENT_RETURN_IF_ERROR(ForEachRow(database.get(), "SELECT MAX(id) FROM kine", [&](sqlite3_stmt* row) {
    revision = sqlite3_column_int64(row, 0);
    return absl::OkStatus();
  }));
  // SQLite would fill a last page that is cut with zeroes.
  REGENT_RETURN_IF_ERROR(ForEachRow(database.get(), "PRAGMA page_size", [&](sqlite3_stmt* row) {
    std::error_code ignored;
    const bool is_whole =
        std::filesystem::file_size(path, ignored) % static_cast<uint64_t>(sqlite3_column_int64(row, 0)) == 0;
    return is_whole ? absl::OkStatus() : absl::DataLossError("it ends within a page");
  }));
  REGENT_RETURN_IF_ERROR(ForEachRow(database.get(), "PRAGMA integrity_check(1)", [](sqlite3_stmt* row) {
    const std::string verdict(ColumnBytes(row, 0));
    return verdict == "ok" ? absl::OkStatus() : absl::DataLossError("SQLite says: " + verdict);
  }));
  REGENT_RETURN_IF_ERROR(ForEachRow(database.get(), kCurrentRows, [&](sqlite3_stmt* row) {
    return import.Add({.key = ColumnBytes(row, 0),
                       .value = ColumnBytes(row, 1),
                       .create_revision = sqlite3_column_int64(row, 2),
                       .mod_revision = sqlite3_column_int64(row, 3),
                       .ttl_seconds = sqlite3_column_int64(row, 4)});
  }));
  return revision;
}

}  // namespace regent::server
