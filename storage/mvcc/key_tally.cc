#include "storage/mvcc/key_tally.h"

#include "storage/engine/keys.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/key_counts.h"

namespace regent::storage {

void KeyTally::Add(std::string_view row, std::string_view value) {
  if (row == kCountersRow) revision_ = ParseCounters(value).value_or(Counters{}).revision;
  if (row.starts_with(kCountRows)) counted_ += ParseBucket(value).value_or(CountTree::Bucket{}).live;
  const size_t version_row_bytes_min = 3 + kPositionBytes;
  if (!row.starts_with(kVersionRows) || row.size() < version_row_bytes_min) return;
  if (PrefixOfVersionRow(row) == prefix_ || PositionOfVersionRow(row).revision > revision_) return;
  prefix_ = PrefixOfVersionRow(row);
  found_ += value.empty() ? 0 : 1;
}

absl::Status KeyTally::Check() const {
  if (found_ == counted_) return absl::OkStatus();
  return absl::DataLossError("the store is damaged: it has counted " + std::to_string(counted_) +
                             " keys, but a scan finds " + std::to_string(found_));
}

absl::Status ForEachTallied(RocksReader& store,
                            absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)> on_row) {
  KeyTally tally;
  const absl::Status read = store.ForEach([&](std::string_view row, std::string_view value) {
    tally.Add(row, value);
    return on_row(row, value);
  });
  return read.ok() ? tally.Check() : read;
}

}  // namespace regent::storage
