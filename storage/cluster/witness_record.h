// The witness of a cluster (docs/two-machines.md). It is the value of the setting api::kWitnessSetting, from command format 14 on, so
// it travels in snapshots and a restore drops it. All functions are pure.
//
//   value := 01 id:v to:t access:t      v: varint; t: its length as a varint, then bytes
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/cluster/healing_records.h"

namespace regent::storage {

struct WitnessRecord {
  uint32_t id = 0;     // random, and new for each place
  std::string to;      // s3://BUCKET/PREFIX, for operators
  std::string access;  // a secret: server/base/bucket/place_bytes.h
  bool operator==(const WitnessRecord&) const = default;

  // A pact names its witness, so both members race in the same place, whichever settings they have applied.
  uint64_t NewPact(uint64_t random) const { return uint64_t{id} << 32 | random >> 32; }
  bool Decides(uint64_t pact) const { return pact >> 32 == id; }
};

std::string EncodeWitnessRecord(const WitnessRecord& record);
std::optional<WitnessRecord> ParseWitnessRecord(std::string_view value);  // nullopt: malformed
std::optional<WitnessRecord> WitnessIn(const SettingMap& settings);

}  // namespace regent::storage
