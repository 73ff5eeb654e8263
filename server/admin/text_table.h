// Aligns the cells of a table for a terminal.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace regent::server {

using TableRow = std::vector<std::string>;

// Returns one line for each row, with two blanks between the columns. A cell that is wider than `width_max` characters
// shifts only its own row. REQUIRES: the cells are printable, and all rows have equally many.
std::vector<std::string> AlignedLines(const std::vector<TableRow>& rows, size_t width_max = SIZE_MAX);
// The same lines as one text.
std::string AlignedTable(const std::vector<TableRow>& rows);

}  // namespace regent::server
