// What the membership controller needs in addition to the list of members: its settings, and the last changes of voters
// for operators.
//
//   row 'm' 'g' name -> value                               a setting
//   row 'm' 'h' index:8 -> seconds:8 count:v id:8* why      a change of voters by the log entry `index`: its time (Unix
//                                                           seconds), the voters since then, and the reason as text
//
// cluster_settings.h and healing_records.h list the names and values of the settings.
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
  // By the index of their entries.
  const std::map<uint64_t, api::VotersRequest>& voter_changes() const { return voter_changes_; }

  // All three add the changed rows to `batch`. REQUIRES: CheckSetting(setting) is OK.
  void Set(const api::SettingRequest& setting, Batch& batch);
  void RemoveSettingsOf(uint64_t member, Batch& batch);
  // Removes the oldest change if there are more than kVoterChangesKept. REQUIRES: `index` is above that of all others.
  void AddVoterChange(uint64_t index, const api::VotersRequest& change, Batch& batch);

 private:
  std::map<std::string, std::string> settings_;
  std::map<uint64_t, api::VotersRequest> voter_changes_;
};

// The row of a voter change.
std::string VoterChangeRow(uint64_t index);
std::string EncodeVoterChange(const api::VotersRequest& change);
std::optional<api::VotersRequest> ParseVoterChange(std::string_view value);  // nullopt: malformed

}  // namespace regent::storage
