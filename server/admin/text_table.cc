#include "server/admin/text_table.h"

#include <algorithm>

namespace regent::server {
namespace {

size_t CharactersIn(const std::string& text) {
  return std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; });
}

}  // namespace

std::vector<std::string> AlignedLines(const std::vector<TableRow>& rows, size_t width_max) {
  std::vector<std::string> lines(rows.size());
  for (size_t column = 0; !rows.empty() && column < rows[0].size(); ++column) {
    size_t width = 0;
    for (const TableRow& row : rows) width = std::clamp(CharactersIn(row[column]), width, width_max);
    for (size_t i = 0; i < rows.size(); ++i)
      lines[i].append(rows[i][column]).append(width - std::min(CharactersIn(rows[i][column]), width) + 2, ' ');
  }
  for (std::string& line : lines) line.erase(line.find_last_not_of(' ') + 1).append("\n");
  return lines;
}

std::string AlignedTable(const std::vector<TableRow>& rows) {
  std::string table;
  for (const std::string& line : AlignedLines(rows)) table += line;
  return table;
}

}  // namespace regent::server
