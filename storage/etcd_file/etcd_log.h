// Reads the log of an etcd server (member/wal in its data directory), to find out whether its database file contains all
// acknowledged writes. After an orderly stop it does; after a crash, the last writes may be only in the log.
//
//   file    = record*                     <sequence:16 hex digits>-<first index:16 hex digits>.wal
//   record  = length:8 data padding       little-endian; the low 56 bits are the size of `data`. If the top bit is set, the
//                                         three lowest bits of the top byte are the size of the padding. 0: the end
//   data    = {1: type, 2: crc, 3: bytes} crc: the CRC-32C of the bytes of all records so far
//   type    = 1 metadata {1: node id, 2: cluster id}, 2 entry {1: type, 2: term, 3: index, 4: data}, 3 hard state,
//             4 the crc so far, at the beginning of each file, 5 snapshot
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

struct EtcdEntry {
  static constexpr uint64_t kNormal = 0;        // etcd_request.h
  static constexpr uint64_t kMemberChange = 1;  // {2: kind, 3: member id, 4: the member as JSON}

  uint64_t index = 0;
  uint64_t type = kNormal;
  std::string data;
};

struct EtcdLog {
  uint64_t node_id = 0;
  uint64_t cluster_id = 0;
  std::vector<EtcdEntry> tail;  // the entries above `consistent_index`, ascending
  uint64_t writes = 0;          // entries that are not changes of the members, empty ones included
};

// `folder`: contains the *.wal files. DataLoss if a record is damaged or incomplete, which etcd's own start repairs at the
// end of the log.
absl::StatusOr<EtcdLog> ReadEtcdLog(Files& files, const std::string& folder, uint64_t consistent_index);

// Reads the content of one file. `crc`: after the file before it; 0 for the first one.
absl::Status ReadEtcdLogFile(std::string_view content, uint64_t consistent_index, uint32_t* crc, EtcdLog* log);

}  // namespace regent::storage
