// What the membership controller needs in addition to the list of members: its settings, and the last changes of voters
// for operators.
//
//   row 'm' 'g' name -> value                               a setting
//   row 'm' 'h' index:8 -> seconds:8 count:v id:8* why      a change of voters by the log entry `index`: its time (Unix
//                                                           seconds), the voters since then, and the reason as text
//
//   setting     value                     default  meaning
//   voters      1, 3, 5 or 7              3        the number of voters, if there are enough members
//   standbys    0 to 12                   not set  the number of further copies; not set: as many as the limit of members allows
//   healing     on, off                   off      whether the controller may change the voters
//   drained/ID  on                        not set  the member should not vote, because of maintenance
//   zone/ID     a Kubernetes label value  not set  the failure domain of the member, as an operator has set it
//   own-zone/ID   the same                not set  the same, as the member itself was told (--zone)
//   node-zone/ID  the same                not set  the same, as the label of its Kubernetes node says
//   strained/ID  on, relieved             not set  see server/members/node_loads.h. Apply writes "relieved"
//   backup-dir/ID  on                     not set  the node has --backup-dir
//   expect-backups  on, off               off      the status warns if no member makes backups. --backup-dir sets it
//   downgrade   3.6.0                     not set  see api::kDowngradeVersion
//
// The first of the three zones that is set counts. healing_records.h lists further names in the same rows.
//
// ID is the ID of a member or a spare as etcdctl prints it: hexadecimal, in lower case, without leading zeros.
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

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "storage/cluster/healing_records.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr std::string_view kVotersSetting = "voters";
inline constexpr std::string_view kStandbysSetting = "standbys";
inline constexpr std::string_view kHealingSetting = "healing";
inline constexpr std::string_view kDrainedSettings = "drained/";
inline constexpr std::string_view kZoneSettings = "zone/";
inline constexpr std::string_view kOwnZoneSettings = "own-zone/";
inline constexpr std::string_view kNodeZoneSettings = "node-zone/";
inline constexpr std::string_view kStrainedSettings = "strained/";
inline constexpr std::string_view kBackupDirSettings = "backup-dir/";
inline constexpr std::string_view kExpectBackupsSetting = "expect-backups";
inline constexpr char kRelieved[] = "relieved";  // the strained member has become a spare
inline constexpr size_t kVotersDefault = 3;

inline constexpr size_t kVoterChangesKept = 100;

bool IsHealingOn(const SettingMap& settings);

// The zone of a member or a spare; empty: it has one of its own.
std::string ZoneOf(const SettingMap& settings, uint64_t node);

// The name of a member's setting. `kind`: kDrainedSettings, kStrainedSettings, kBackupDirSettings or one of the zones.
std::string MemberSetting(std::string_view kind, uint64_t member);
// The member that the setting belongs to; nullopt if it is a setting of the cluster or not a setting.
std::optional<uint64_t> MemberOfSetting(std::string_view name);

// InvalidArgument, with a text for the operator, if there is no such setting or if it cannot have this value. The empty
// value, which removes a setting, is always valid.
//
// Apply refuses a setting by these rules, so they are a part of the command format (command.h): if members had
// different rules, their stores would differ. The rules also limit the rows: to five, and six for each node.
absl::Status CheckSetting(const api::SettingRequest& setting);
// The same for a setting that an operator names. It also refuses the settings and records that members maintain themselves.
absl::Status CheckOperatorSetting(const api::SettingRequest& setting);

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
