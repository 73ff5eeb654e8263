#include "server/cli/inspect/summary.h"

#include <algorithm>

#include "server/admin/text_table.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"

namespace regent::server {

void Summary::Add(std::string_view name, std::string_view json, std::string_view text) {
  facts_.push_back({.name = std::string(name), .json = std::string(json), .text = Printable(text)});
}

void Summary::Text(std::string_view name, std::string_view text) { Add(name, JsonString(text), text); }

void Summary::List(std::string_view name, const std::vector<std::string>& texts) {
  std::string json, text;
  for (const std::string& one : texts) {
    json += (json.empty() ? "" : ",") + JsonString(one);
    text += (text.empty() ? "" : "; ") + one;
  }
  Add(name, "[" + json + "]", text.empty() ? "none" : text);
}

void Summary::Rows(std::string_view name, const std::vector<Summary>& rows) {
  std::string json;
  for (const Summary& row : rows) json += (json.empty() ? "" : ",") + row.Json();
  Add(name, "[" + json + "]", std::to_string(rows.size()));
  if (!rows.empty()) tables_ += "\n" + Columns(rows);
}

std::string Summary::Shown(std::string_view name) {
  std::string shown(name);
  std::replace(shown.begin(), shown.end(), '_', ' ');
  return shown;
}

std::string Summary::Table() const {
  std::vector<TableRow> rows;
  for (const Fact& fact : facts_) rows.push_back({Shown(fact.name), fact.text});
  return AlignedTable(rows) + tables_;
}

std::string Summary::Columns(const std::vector<Summary>& rows) {
  std::vector<TableRow> table(1);
  for (const Fact& fact : rows.front().facts_) table[0].push_back(Shown(fact.name));
  for (const Summary& row : rows) {
    table.emplace_back();
    for (const Fact& fact : row.facts_) table.back().push_back(fact.text);
  }
  return AlignedTable(table);
}

std::string Summary::Json() const {
  JsonObject object;
  for (const Fact& fact : facts_) object.Json(fact.name, fact.json);
  return object.Take();
}

}  // namespace regent::server
