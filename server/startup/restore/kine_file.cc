#include "server/startup/restore/kine_file.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_replace.h"
#include "api/contract/status_macros.h"
#include "server/startup/restore/sqlite_file.h"

namespace regent::server {
namespace {

// ---- kine damage ----------------------------------------------------------------------------------------------------

// Decides whether a damaged SQLite database of kine, the etcd substitute of k3s and k0s, can still be
// restored. A restore reads only kine's single table, so damage that is confined to the indexes does no harm.
//
// SQLite has no checksums, and its message "row 7 missing from index" does not say whether the table or the index is
// wrong. But kine has several indexes, and each is a copy of some columns, so the indexes can vote. The columns id,
// name and deleted are decided separately. Every readable index that has the column votes for its own copy. The table
// loses if a copy that differs from the table gets more votes than the table's version. The table counts as intact if
// its pages are well-formed and it loses for no column.
//
// The check makes a few sequential passes over the database, and keeps only a digest of each pass in memory.

using IndexNames = std::set<std::string>;

// The indexes that have this column of all rows. Every index has `id`.
absl::StatusOr<IndexNames> IndexesWith(const SqliteFile& database, const std::string& column) {
  const std::string query =
      "SELECT list.name, info.name FROM pragma_index_list('kine') AS list, pragma_index_info(list.name) AS info "
      "WHERE NOT list.partial";
  IndexNames names;
  REGENT_RETURN_IF_ERROR(database.ForEachRow(query, [&](SqliteRow row) {
    if (column == "id" || row.Bytes(1) == column) names.emplace(row.Bytes(0));
    return absl::OkStatus();
  }));
  return names;
}

// The digest does not depend on the order of the rows. The limit ends the walk through an index whose pages form a loop.
absl::StatusOr<uint64_t> DigestColumn(const SqliteFile& database, const std::string& column, const std::string& access,
                                      int64_t rows_max) {
  const std::string query = "SELECT id, " + column + " FROM kine " + access + " LIMIT " + std::to_string(rows_max);
  uint64_t digest = 0;
  REGENT_RETURN_IF_ERROR(database.ForEachRow(query, [&digest](SqliteRow row) {
    digest += std::hash<std::string>()(std::to_string(row.Number(0)).append(" ").append(row.Bytes(1)));
    return absl::OkStatus();
  }));
  return digest;
}

bool IsOutvoted(uint64_t table, const std::multiset<uint64_t>& votes) {
  return std::ranges::any_of(votes, [&](uint64_t vote) { return votes.count(vote) > votes.count(table); });
}

// Adds the indexes that differ from the table to `damaged`. They have no vote on further columns.
absl::Status CompareColumn(const SqliteFile& database, const std::string& column, int64_t rows_max,
                           IndexNames& damaged) {
  REGENT_ASSIGN_OR_RETURN(const uint64_t table, DigestColumn(database, column, "NOT INDEXED", rows_max));
  REGENT_ASSIGN_OR_RETURN(const IndexNames indexes, IndexesWith(database, column));
  if (indexes.empty() && column == "id") return absl::DataLossError("no index confirms its table");
  std::multiset<uint64_t> votes;
  for (const std::string& index : indexes) {
    if (damaged.contains(index)) continue;
    const std::string access = "INDEXED BY \"" + absl::StrReplaceAll(index, {{"\"", "\"\""}}) + "\"";
    const absl::StatusOr<uint64_t> digest = DigestColumn(database, column, access, rows_max);
    if (digest.ok()) votes.insert(*digest);
    if (!digest.ok() || *digest != table) damaged.insert(index);
  }
  if (!IsOutvoted(table, votes)) return absl::OkStatus();
  return absl::DataLossError("its indexes contradict the column \"" + column + "\" of its table");
}

// OK if the table is intact. DataLoss: the table is damaged, or may be.
absl::Status CheckKineTable(const SqliteFile& database) {
  REGENT_RETURN_IF_ERROR(database.CheckTable("kine"));
  REGENT_ASSIGN_OR_RETURN(const int64_t rows, database.Number("SELECT COUNT(id) FROM kine NOT INDEXED"));
  IndexNames damaged;
  for (const char* const column : {"id", "name", "deleted"})
    REGENT_RETURN_IF_ERROR(CompareColumn(database, column, 2 * rows + 1, damaged));
  return absl::OkStatus();
}

// ---- kine file ------------------------------------------------------------------------------------------------------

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
