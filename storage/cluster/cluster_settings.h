// Names, validates and decodes the settings that apply to a whole cluster. Unlike flags, they are replicated through
// Raft's log, so all members agree on them. Operators change them with `regent set`, and members maintain some
// themselves. cluster_rows.h stores them as text. All functions are pure.
//
// A *standby* is a member without a vote (a learner), and a *spare* is a node without data. The *archive* is the
// continuous backup. A node is *strained* if its machine has been overloaded for minutes.
//
//   setting         value                     default  meaning
//   voters          1, 3, 5 or 7              3        the number of voters, if there are enough members
//   standbys        0 to 12                   not set  the number of standbys; not set: up to the limit of members
//   healing         on, off                   off      whether the leader may change the voters by itself
//   event-guard     on, off                   off      with healing on: refuse Kubernetes events near the quota
//                                                      (server/base/kubernetes/event_guard.h)
//   drained/ID      on                        not set  the member should not vote, because of maintenance
//   zone/ID         a Kubernetes label value  not set  the failure domain of the member, as an operator has set it
//   own-zone/ID     a Kubernetes label value  not set  the failure domain from the member's own --zone
//   node-zone/ID    a Kubernetes label value  not set  the failure domain from the label of its Kubernetes node
//   strained/ID     on, relieved              not set  the node is strained (server/healing/health/node_loads.h); the
//                                                      state machine writes "relieved" when it becomes a spare
//   backup-dir/ID   on                        not set  the node has --backup-dir
//   expect-backups  on, off                   off      the status warns if no member makes backups; set by --backup-dir
//   downgrade       3.6.0                     not set  the etcd version that is reported during a downgrade
//
//   archive-interval  1s to 1h                60s      how often the archive stores changes
//   archive-keep      1s to 3650d             30d      how far back the archive can be restored
//   archive-rate      bytes a second          0        the limit of the archive's traffic in each direction; 0: none
//   archive-metered   on, off                 off      on: the cluster downloads nothing to verify the archive
//   archive-proxy     http://HOST:PORT        not set  replaces the proxy in the archive's site file
//
// Each setting has a row in the table of cluster_settings.cc, with its type, its limits, who may set it, and the
// command format (the version of the log's commands) that it needs. healing_records.h and witness_record.h list further
// names in the same rows of the store.
//
// *Text settings* have no row in that table. The state machine stores any text under any name of these two forms, so a
// new text setting needs no new command format, and a member ignores those that it does not know. The member that
// proposes a value validates it.
//
//   text/NAME     up to 4 KiB. The archive contains these settings, so they survive a restore from the archive
//   secret/NAME   up to 1 MiB. These settings are neither shown nor archived
//
//   text/name     the cluster's name (IsClusterName)
//   text/cluster-file  the hash of the cluster file with which machines may join, in hexadecimal; after "revoked " if
//                 they no longer may, and after "unconfirmed " if a restore could not tell whether the file was revoked
//                 (server/startup/start/cluster_file.h)
//   text/fleet    s3://BUCKET/PREFIX, where the cluster reports its status; after "own " if secret/fleet applies
//   secret/fleet  the same place with its own credentials (server/base/bucket/place_bytes.h)
//   text/timelines  the timelines of archives from which the cluster's data descends, in hexadecimal, with spaces between
//                 them. A timeline is added when the cluster stops writing it, or is restored from its data
//   text/expect-archive  "on": the cluster had an archive before its restore, and no operator has stopped it since
//   text/expect-witness  likewise, the place of its witness
//
// ID is the ID of a member or a spare as etcdctl prints it: hexadecimal, in lower case, without leading zeros.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "storage/cluster/healing_records.h"

namespace regent::storage {

inline constexpr std::string_view kVotersSetting = "voters";
inline constexpr std::string_view kStandbysSetting = "standbys";
inline constexpr std::string_view kHealingSetting = "healing";
inline constexpr std::string_view kEventGuardSetting = "event-guard";
inline constexpr std::string_view kDrainedSettings = "drained/";
inline constexpr std::string_view kZoneSettings = "zone/";
inline constexpr std::string_view kOwnZoneSettings = "own-zone/";
inline constexpr std::string_view kNodeZoneSettings = "node-zone/";
inline constexpr std::string_view kStrainedSettings = "strained/";
inline constexpr std::string_view kBackupDirSettings = "backup-dir/";
inline constexpr std::string_view kExpectBackupsSetting = "expect-backups";
inline constexpr std::string_view kTextSettings = "text/";
inline constexpr char kNameSetting[] = "text/name";
inline constexpr char kFleetSetting[] = "text/fleet";
inline constexpr char kFleetAccessSetting[] = "secret/fleet";
inline constexpr char kTimelinesSetting[] = "text/timelines";
inline constexpr char kExpectArchiveSetting[] = "text/expect-archive";
inline constexpr char kExpectWitnessSetting[] = "text/expect-witness";
inline constexpr size_t kTextSettingBytesMax = 4 << 10;
inline constexpr std::string_view kOwnAccessMark = "own ";
inline constexpr size_t kClusterNameBytesMax = 63;
inline constexpr char kClusterNameRule[] =
    "a name has at most 63 letters, digits, '-' and '.', with a letter or digit at both ends, as in shop-17";
inline constexpr char kRelieved[] = "relieved";  // the strained member has become a spare
inline constexpr size_t kVotersDefault = 3;

// The settings of one member or spare. A zone that is not set is empty.
struct NodeSettings {
  bool drained = false;
  std::string operator_zone;
  std::string own_zone;
  std::string kubernetes_zone;
  bool strained = false;
  bool relieved = false;  // implies `strained`
  bool has_backup_dir = false;

  // The first of the three zones above that is set. If it is empty, the node counts as a zone of its own.
  const std::string& zone() const;
};

struct ArchiveSettings {
  int64_t interval_seconds = 60;
  int64_t keep_seconds = int64_t{30} * 24 * 3600;
  uint64_t bytes_per_second = 0;
  bool metered = false;
  std::string proxy;
};

struct FleetSettings {
  std::string to;               // empty: the cluster does not report
  bool has_own_access = false;  // otherwise, it uses the archive's server and credentials
  std::string access;           // a secret; a restore loses it
};

struct KnownClusterFile {
  std::string hash;  // 32 bytes; empty: the cluster knows no cluster file
  bool is_revoked = false;
  bool is_unconfirmed = false;  // it counts as revoked only because a restore could not rule that out

  bool is_valid() const { return !hash.empty() && !is_revoked; }
  bool operator==(const KnownClusterFile&) const = default;
};

// All settings, decoded. A field is nullopt if its setting is not set.
struct ClusterSettings {
  size_t voters = kVotersDefault;
  std::optional<size_t> standbys;
  std::optional<bool> healing;
  std::optional<bool> expects_backups;
  std::optional<bool> event_guard;
  bool is_downgraded = false;
  ArchiveSettings archive;
  std::string name;  // of the cluster; empty: it has none
  FleetSettings fleet;
  KnownClusterFile cluster_file;
  std::vector<uint64_t> timelines;  // oldest first
  bool expects_archive = false;
  std::string expected_witness;            // empty: none
  std::map<uint64_t, NodeSettings> nodes;  // only those that have a setting

  NodeSettings Of(uint64_t node) const;  // the defaults for an unknown node
};

// Decodes the stored names and values. Skips the records of healing_records.h.
ClusterSettings DecodeSettings(const SettingMap& rows);
// Whether the setting "healing" is on, without decoding the other rows.
bool IsHealingOn(const SettingMap& rows);

// Whether the text has 1 to 63 letters, digits, '-' and '.', with a letter or digit at both ends.
bool IsClusterName(std::string_view text);
// The change that stores `file`.
api::SettingRequest ClusterFileSetting(const KnownClusterFile& file);
// The change that adds `timeline` to the `known` ones. Only the newest hundred are kept.
api::SettingRequest TimelinesSetting(std::vector<uint64_t> known, uint64_t timeline);

// The name of a member's setting, such as "zone/ID". `kind` is one of the constants above that end with a slash.
std::string MemberSetting(std::string_view kind, uint64_t member);
// The names of all settings that the member can have.
std::vector<std::string> MemberSettings(uint64_t member);
// The member that the setting belongs to; nullopt if it is a setting of the cluster or not a setting.
std::optional<uint64_t> MemberOfSetting(std::string_view name);

// InvalidArgument, with a text for the operator, if there is no such setting or if it cannot have this value. The empty
// value, which removes a setting, is always valid.
//
// The state machine refuses a setting by these rules, so they are a part of the command format
// (storage/state/command.h): if members had different rules, their stores would differ. The rules also limit the number
// of rows besides the text settings: to thirteen, and six for each node.
absl::Status CheckSetting(const api::SettingRequest& setting);
// Like CheckSetting, for a request from an operator. It also refuses the settings and records that members maintain
// themselves.
absl::Status CheckOperatorSetting(const api::SettingRequest& setting);

// The command format (storage/disk/formats.h) of a SettingRequest with this name, which need not be valid.
uint8_t FormatOfSetting(std::string_view name);

}  // namespace regent::storage
