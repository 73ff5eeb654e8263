// The damage matrices. Each one damages every place of its files in turn, checks how a start reacts, and compares the
// outcomes of each region with outcomes.md. They return true if no damage went unnoticed, the page is up to date,
// and the planted bugs were detected.
#pragma once

#include <cstdint>
#include <string>

#include "tests/corrupt/outcome_table.h"

namespace regent::testing {

struct MatrixOptions {
  std::string page = "tests/corrupt/outcomes.md";
  OutcomeTable::Page page_use = OutcomeTable::Page::kCompare;
  std::string folder;   // for the files of real stores; its content is deleted
  int patterns = 4;     // how many ways to change a byte are tried
  uint64_t stride = 1;  // test only every n-th byte of large store files; sectors are never skipped
  uint64_t seed = 1;    // selects these bytes
};

// Returns the damaged value of a byte; `pattern` selects one of the ways to change it.
inline constexpr int kFlipPatterns = 4;
char Flip(char byte, uint64_t offset, int pattern);

bool LogMatrix(const MatrixOptions& options);
bool MetadataMatrix(const MatrixOptions& options);
bool StoreMatrix(const MatrixOptions& options);

}  // namespace regent::testing
