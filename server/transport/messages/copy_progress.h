// How far the transfer of a store from one member to another has come.
#pragma once

#include <cstdint>

namespace regent::server {

struct CopyProgress {
  uint64_t from = 0;  // member IDs
  uint64_t to = 0;
  uint64_t bytes = 0;  // at most `total_bytes`; then the receiver checks and installs the copy
  uint64_t total_bytes = 0;
  uint64_t bytes_per_second = 0;  // lately; 0: the transfer has just begun, or has stalled
  bool is_repair = false;         // the sender answers a CopyRequest; the receiver is not in Raft and sends no reports
  bool operator==(const CopyProgress&) const = default;
};

}  // namespace regent::server
