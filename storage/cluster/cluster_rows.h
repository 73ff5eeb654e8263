// Stores two parts of the cluster's replicated state, and keeps a copy of both in memory: the cluster's settings, and
// the history of the last changes of voters, which operators can look up. The controller that moves votes between
// members needs both in addition to the list of members.
//
//   row 'm' 'g' name -> value                               a setting
//   row 'm' 'h' index:8 -> seconds:8 count:v id:8* why      a change of voters by the log entry `index`: its time (Unix
//                                                           seconds), the voters since then, and the reason as text
//
// ":8" is a big-endian number of eight bytes, and ":v" a varint. cluster_settings.h and healing_records.h list the
// names and values of the settings.
//
// Example: Voters{ids 1 and 2, why "x", unix_seconds 3} in entry 9:
//   6D 68 00 00 00 00 00 00 00 09 ->
//   00 00 00 00 00 00 00 03  02  00 00 00 00 00 00 00 01  00 00 00 00 00 00 00 02  78
//
// Owner: the apply loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr size_t kVoterChangesKept = 100;

class ClusterRows {
 public:
  // Reads the rows. A malformed row ends the process.
  explicit ClusterRows(const Engine& engine);

  const std::map<std::string, std::string>& settings() const { return settings_; }
  // The changes of voters, by the index of the log entry that made them.
  const std::map<uint64_t, api::VotersRequest>& voter_changes() const { return voter_changes_; }

  // The next three functions update the copy in memory, and add the changed rows to `batch`.
  //
  // Sets a setting; an empty value removes it. REQUIRES: CheckSetting(setting) is OK.
  void Set(const api::SettingRequest& setting, Batch& batch);
  // Removes the settings that belong to the member with this ID, such as its zone.
  void RemoveSettingsOf(uint64_t member, Batch& batch);
  // Records the change of the log entry `index`, and removes the oldest change if there are more than
  // kVoterChangesKept. REQUIRES: `index` is above that of all recorded changes.
  void AddVoterChange(uint64_t index, const api::VotersRequest& change, Batch& batch);

 private:
  std::map<std::string, std::string> settings_;
  std::map<uint64_t, api::VotersRequest> voter_changes_;
};

// The key and the value of the row for a change of voters.
std::string VoterChangeRow(uint64_t index);
std::string EncodeVoterChange(const api::VotersRequest& change);
std::optional<api::VotersRequest> ParseVoterChange(std::string_view value);  // nullopt: malformed

}  // namespace regent::storage
