#include "server/startup/restore/kine_damage.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "absl/strings/str_replace.h"
#include "api/contract/status_macros.h"

namespace regent::server {
namespace {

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

}  // namespace

absl::Status CheckKineTable(const SqliteFile& database) {
  REGENT_RETURN_IF_ERROR(database.CheckTable("kine"));
  REGENT_ASSIGN_OR_RETURN(const int64_t rows, database.Number("SELECT COUNT(id) FROM kine NOT INDEXED"));
  IndexNames damaged;
  for (const char* const column : {"id", "name", "deleted"})
    REGENT_RETURN_IF_ERROR(CompareColumn(database, column, 2 * rows + 1, damaged));
  return absl::OkStatus();
}

}  // namespace regent::server
