// The replicated record that says which *witness* a cluster uses. The witness is an S3 bucket that acts as the
// tie-breaker between two voters: when they lose each other, they race for it, and only the winner continues
// (docs/deploy/two-nodes.md).
//
// The record is the value of the setting api::kWitnessSetting, from command format 14 on. So it travels in snapshots.
// A restore keeps only its place (archived_settings.h). All functions are pure.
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
  uint32_t id = 0;     // random and not 0; a new one for each location of the witness
  std::string to;      // s3://BUCKET/PREFIX, for operators
  std::string access;  // the location with its credentials (server/base/bucket/place_bytes.h); a secret
  bool operator==(const WitnessRecord&) const = default;

  // Returns a new *pact*: a random number that goes into Raft's configuration of two voters. The pact names the race
  // that they run at the witness when they lose each other, so that each race has at most one winner. Its upper half is
  // the witness's `id`, so both voters race in the same bucket, whichever settings they have applied.
  uint64_t NewPact(uint64_t random) const { return uint64_t{id} << 32 | random >> 32; }
  // Whether `pact` belongs to this witness.
  bool Decides(uint64_t pact) const { return pact >> 32 == id; }
};

std::string EncodeWitnessRecord(const WitnessRecord& record);
std::optional<WitnessRecord> ParseWitnessRecord(std::string_view value);  // nullopt: malformed
// Returns nullopt if the cluster has no witness.
std::optional<WitnessRecord> WitnessIn(const SettingMap& settings);

}  // namespace regent::storage
