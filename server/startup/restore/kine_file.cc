#include "server/startup/restore/kine_file.h"

#include "api/contract/status_macros.h"
#include "server/startup/restore/kine_damage.h"
#include "server/startup/restore/sqlite_file.h"

namespace regent::server {
namespace {

// No query uses an index, which may be damaged. SQLite sorts the names in files.
constexpr const char* kCurrentRows = R"(
  SELECT name, value, CASE WHEN created THEN id ELSE create_revision END, id, lease FROM kine NOT INDEXED
  WHERE id IN (SELECT MAX(id) FROM kine NOT INDEXED GROUP BY name) AND NOT deleted
    AND name NOT IN ('compact_rev_key', 'compact_rev_key_apiserver', '/registry/health')
  ORDER BY id)";

std::string LogWarning(SqliteFile::Log log, const std::string& path, int64_t revision) {
  const bool is_missing = log == SqliteFile::Log::kMissing;
  return "the write-ahead log " + path + "-wal is " + (is_missing ? "missing" : "cut or damaged") +
         ". The newest revision that was found is " + std::to_string(revision) + ", and later writes may be lost. " +
         (is_missing ? "If the original database has a -wal file, stop" : "Stop") +
         " its server, copy both files, and restore again";
}

absl::StatusOr<int64_t> ReadKineTable(const SqliteFile& database, const std::string& path, KeyImport& import,
                                      std::vector<std::string>& warnings) {
  REGENT_ASSIGN_OR_RETURN(const int64_t revision, database.Number("SELECT MAX(id) FROM kine NOT INDEXED"));
  if (database.log() != SqliteFile::Log::kFine) warnings.push_back(LogWarning(database.log(), path, revision));
  if (database.log() != SqliteFile::Log::kFine && database.log() != SqliteFile::Log::kMissing) import.MarkIncomplete();
  if (const absl::Status whole = database.CheckAll(); !whole.ok()) {
    REGENT_RETURN_IF_ERROR(CheckKineTable(database));
    warnings.push_back(path + " is damaged in an index or elsewhere outside its table (" +
                       std::string(whole.message()) +
                       "). The keys were restored from the table. SQLite has no checksums for values, so check the "
                       "cluster's objects");
  }
  REGENT_RETURN_IF_ERROR(database.ForEachRow(kCurrentRows, [&](SqliteRow row) {
    return import.Add({.key = row.Bytes(0),
                       .value = row.Bytes(1),
                       .create_revision = row.Number(2),
                       .mod_revision = row.Number(3),
                       .ttl_seconds = row.Number(4)});
  }));
  return revision;
}

}  // namespace

absl::StatusOr<int64_t> ReadKineFile(const std::string& path, const std::string& scratch, KeyImport& import,
                                     std::vector<std::string>& warnings) {
  REGENT_ASSIGN_OR_RETURN(const SqliteFile database, SqliteFile::Open(path, scratch));
  absl::StatusOr<int64_t> revision = ReadKineTable(database, path, import, warnings);
  REGENT_RETURN_IF_ERROR(database.CheckUnchanged());  // first, because a change looks like damage
  return revision;
}

}  // namespace regent::server
