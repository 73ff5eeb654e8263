// An index of the live entries of the log: the position of each entry's record. Recovery reads records in the order in
// which they were written, and appending writes them in that order, so both use the same rules:
//   * A record of index i discards all earlier records of index i and above, whatever their term.
//   * An index that is more than one above the last index is corruption.
//   * A base record discards everything before it.
//
// The base is the entry before the first one that is served. If there is no base record, and the oldest segments have
// been released, the first live record becomes the base.
//
// Uses 16 bytes of memory per entry.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "absl/status/status.h"
#include "storage/log/log_format.h"

namespace regent::storage {

class LogIndex {
 public:
  struct Place {
    uint32_t sequence = 0;  // of the segment
    uint32_t payload_bytes = 0;
    uint64_t offset = 0;  // of the record
  };

  // The log starts with this segment, so its first entry has index 1.
  void BeginAtFirstEntry(uint64_t sequence) { SetBase(0, 0, sequence); }

  // Adds a base record, which this segment contains.
  void SetBase(uint64_t index, uint64_t term, uint64_t sequence);

  // DataLoss, without file and offset, if the record cannot follow the ones before it.
  absl::Status AddEntry(uint64_t index, uint64_t term, Place place);

  // Call after all records were added. If no base is known yet, the first live entry becomes the base. DataLoss if
  // there is no entry.
  absl::Status Complete();

  // Stops serving the entries up to `index`. REQUIRES: `index` is live.
  void MoveBase(uint64_t index);

  // The smallest live index whose record is in a later segment than this one.
  std::optional<uint64_t> FirstIndexBehind(uint64_t sequence) const;

  const Place& At(uint64_t index) const;

  uint64_t base_index() const { return base_index_; }
  uint64_t base_term() const { return base_term_; }          // as of the last Complete or SetBase
  uint64_t base_sequence() const { return base_sequence_; }  // the segment whose record defines the base
  uint64_t last_index() const { return base_known_ ? base_index_ + places_.size() : first_index_ + places_.size() - 1; }
  uint64_t last_term() const { return last_term_; }

 private:
  uint64_t first_index() const { return base_known_ ? base_index_ + 1 : first_index_; }

  std::deque<Place> places_;  // the first element belongs to first_index()
  bool base_known_ = false;
  uint64_t base_index_ = 0;
  uint64_t base_term_ = 0;
  uint64_t base_sequence_ = 0;
  uint64_t first_index_ = 1;  // used while no base is known
  uint64_t first_term_ = 0;
  uint64_t last_term_ = 0;
};

}  // namespace regent::storage
