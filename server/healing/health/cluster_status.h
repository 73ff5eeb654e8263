// The state of the cluster for operators, as one member knows it, and the interface for changing it.
// server/admin renders the status as text, JSON and a web page, and calls the interface.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "raft/types.h"
#include "server/healing/health/backup_control.h"
#include "server/transport/messages/ailment.h"
#include "server/transport/messages/capacity.h"
#include "server/transport/messages/copy_progress.h"
#include "storage/cluster/upgrade_record.h"

namespace regent::server {

enum class MemberRole : uint8_t { kVoter, kStandby, kSpare };

enum class MemberState : uint8_t {
  kReady,       // in sync, and for long enough to become a voter
  kSettling,    // in sync, but not for long enough yet
  kCatchingUp,  // misses entries that were committed some time ago
  kDiskFull,
  kStopping,     // announced that it is about to stop
  kUnreachable,  // sends no reports
  kNotStarted,   // was added, but has never run
};

struct MemberStatus {
  uint64_t id = 0;
  std::string name;
  std::string zone;  // empty: the member is a zone of its own
  std::vector<std::string> peer_urls;
  MemberRole role = MemberRole::kStandby;
  MemberState state = MemberState::kUnreachable;
  bool lost = false;  // for so long that a standby should take over its vote
  bool slow = false;  // takes too long to make writes durable
  bool drained = false;
  bool stoppable = false;                // the quorum remains if this member stops now
  std::chrono::milliseconds silence{0};  // since its last report
  uint64_t behind = 0;                   // committed entries that it has not acknowledged
  raft::LogEnd log;                      // the last entry of its log, as it reported
  std::chrono::microseconds step{0};     // median time to make a write durable; 0: unknown
  std::string why_not;                   // why a standby does not vote, or a spare has no copy
  // The rest is unknown until the member has reported.
  std::string version;
  uint64_t data_bytes = 0;
  uint64_t free_bytes = 0;
  uint64_t repairs = 0;   // in a row, the last one within a day
  bool outdated = false;  // its disk went back in time, and it waits for a leader
  std::string problem;    // damage that it has found, or why it waits for a repair
  Capacity capacity;
  bool busy = false;      // under pressure at the moment
  bool strained = false;  // under pressure for minutes, within the last day
  bool has_room = true;   // for a copy
  bool has_backup_dir = false;
  std::optional<CopyProgress> copy;  // of the store that it receives, to catch up or in a repair
  Ailment ailment = Ailment::kNone;
  bool lacks_inodes = false;  // the cause of kDiskFull; known only of the member that answers
};

inline constexpr uint64_t kRepairsOfFailingDisk = 3;

struct FormerMember {
  uint64_t id = 0;
  std::string name;
};

struct CertificateStatus {
  std::string file;
  int64_t expires = 0;  // Unix seconds
  int64_t seconds_left = 0;
  std::string problem;  // why it, or a file that goes with it, is unusable now; `expires` is then from before
};

struct ZoneStatus {
  std::string name;
  bool survives = false;  // the quorum remains if all members of this zone fail
};

// A node that shows another history of this cluster (other_histories.h).
struct OtherHistory {
  enum class Kind : uint8_t {
    kLater,         // with other voters
    kRecovered,     // `regent recover` continued it without this member
    kOlder,         // it has stopped, or runs with voters that this history has replaced
    kOtherRestore,  // one of the two was restored, or both were
  };
  Kind kind = Kind::kLater;
  std::string node;
};

// As the member that answers applies it (event_guard.h).
struct EventGuardStatus {
  bool on = false;       // the setting and healing are both on
  bool refuses = false;  // at the moment
  uint64_t refused = 0;  // writes, since the start of this process
};

struct WitnessStatus {
  std::string to;
  std::map<uint64_t, std::string> problems;  // of the members that run, with its bucket
  uint64_t held_up_by = 0;                   // a member whose disk was much slower than the other's lately; 0: none
  bool is_passed_over = false;  // the member that answers has lost the race, or lacks an entry that was applied
  bool knows_more = false;      // a check-in is newer than the logs of all voters that respond
};

// The member that answers can read a newer command format than the cluster has (server/core/replica/upgrade_rules.h).
struct UpgradeStatus {
  std::string from_version;  // that has given the cluster its format
  uint8_t from_format = 0;
  std::string to_version;  // of the member that answers
  uint8_t to_format = 0;
  storage::UpgradeChoice::Kind choice = storage::UpgradeChoice::Kind::kWait;
  // When the rollback period is expected to end, in Unix seconds by the clock of the member that answers. nullopt: an
  // operator holds the format, or the nodes of ClusterStatus::format_held_by do.
  std::optional<int64_t> ends;
};

struct ClusterStatus {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;  // that answers
  uint64_t leader = 0;     // 0: unknown
  bool quorum = false;
  uint64_t continued_by = 0;  // after `regent recover`: the member that continued the cluster without this one; 0: none
  size_t failure_tolerance = 0;  // how many more voters may fail; highly available: at least 1
  bool healing = false;
  size_t voters_max = 3;
  std::vector<ZoneStatus> zones;
  std::vector<MemberStatus> members;  // by name
  std::vector<uint64_t> next_voters;  // that the controller wants; empty: no change is wanted
  std::string next_why;
  std::string next_blocked_by;                  // empty: the change comes next
  std::vector<api::VotersRequest> changes;      // of the voters; newest first, at most 100
  std::vector<api::AlarmMember> alarms;         // the active ones
  std::optional<BackupStatus> backup;           // of the member that answers; server/admin adds it
  bool alarms_end = false;                      // NOSPACE ends by itself when there is space
  int64_t quota_bytes = 0;                      // of the member that answers
  std::vector<uint64_t> missing_link;           // two voters that must reach each other, but do not; or empty
  bool lacks_writes = false;                    // no voter that responds has all entries that were applied
  std::vector<uint64_t> format_held_by;         // members that keep the cluster from using the newest command format
  std::vector<api::IncidentRequest> incidents;  // that no operator has confirmed; oldest first
  std::vector<FormerMember> retired;
  std::vector<CertificateStatus> certificates;  // of the member that answers; server/admin adds them
  std::vector<MemberStatus> spares;             // by name
  std::optional<size_t> standbys_max;           // nullopt: not set
  uint64_t disk_bytes_needed = 0;               // for a new copy
  std::string next_copy_why;                    // empty: no change of the copies is wanted
  std::string next_copy_blocked_by;
  std::vector<OtherHistory> other_histories;
  bool is_held_back = false;      // by a later history
  bool is_told_by_spare = false;  // `continued_by` is a spare, so the recovered cluster may be lost
  bool expects_backups = false;   // a member has had --backup-dir, and no operator has waived the backups since
  EventGuardStatus event_guard;
  std::vector<std::array<uint64_t, 2>> broken_links;  // between members that run (progress_rules.h)
  std::optional<WitnessStatus> witness;
  bool has_pact = false;
  bool lacks_data =
      false;  // the member that answers has just joined, and knows only the members' addresses and reports
  bool was_removed = false;  // the member that answers, for good; its process is about to end
  std::string name;          // of the cluster; empty: it has none
  std::optional<UpgradeStatus> upgrade;
  // As in storage::ClusterSettings:
  std::vector<uint64_t> timelines;
  bool expects_archive = false;
  std::string expected_witness;
  bool has_unconfirmed_file = false;
};

struct TokenTerms {
  std::chrono::seconds ttl = std::chrono::hours(1);
  uint64_t uses = 0;  // how many nodes may join; 0: any number
};

// The parts of a join command (server/transport/peer/join_token.h).
struct IssuedToken {
  std::string address;     // HOST:PORT of this member's peer port
  std::string issuer_key;  // SHA-256 of this member's public key (32 bytes)
  std::string secret;      // 16 bytes; must not be logged or stored
  int64_t expires = 0;     // Unix seconds
};

// All functions may be called from any thread. `done` runs on a loop of the member and must not block.
class ClusterControl {
 public:
  virtual ~ClusterControl() = default;

  virtual void ReadStatus(absl::AnyInvocable<void(ClusterStatus)> done) = 0;
  // Changes a replicated setting. An empty value removes it. Errors: as for a write.
  virtual void ChangeSetting(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Stores the operator's choice for upgrades. kFinish applies to this member's version. Errors: as for a write.
  virtual void ChooseUpgrade(storage::UpgradeChoice::Kind choice, absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Removes a member or a spare from the cluster for good. Its vote must have been moved before (`drained/ID`), unless it is dead.
  virtual void RemoveMember(uint64_t id, absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Creates a token with which nodes can join. Unimplemented: the members do not know each other by their keys, so none
  // can. FailedPrecondition: the cluster's command format is still too old, which passes after a start or an upgrade.
  virtual void IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done) = 0;
  // Revokes all tokens, and the cluster file. Nodes that have joined stay members.
  virtual void RevokeTokens(absl::AnyInvocable<void(absl::Status)> done) = 0;
};

}  // namespace regent::server
