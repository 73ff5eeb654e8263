// The progress of a transfer of the store from one member to another, either as a Raft snapshot or to repair a damaged
// store. Members include it in their health reports, so that the status can show it to operators.
#pragma once

#include <cstdint>

namespace regent::server {

struct CopyProgress {
  uint64_t from = 0;   // the sender's member ID
  uint64_t to = 0;     // the receiver's member ID
  uint64_t bytes = 0;  // transferred so far. At `total_bytes`, the receiver verifies and installs the copy
  uint64_t total_bytes = 0;
  uint64_t bytes_per_second = 0;  // the recent rate; 0: the transfer has just begun, or has stalled
  bool is_repair = false;         // the receiver repairs its store; meanwhile it runs no Raft and sends no reports
  bool operator==(const CopyProgress&) const = default;
};

}  // namespace regent::server
