// Requests as plain structs: handlers pass them to the backend, and log entries contain them. Field names, defaults and
// meanings are those of the messages in proto/ with the same names. Nothing here depends on the wire format.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/contract/types.h"

namespace regent::api {

enum class SortOrder : uint8_t { kNone = 0, kAscend = 1, kDescend = 2 };
enum class SortTarget : uint8_t { kKey = 0, kVersion = 1, kCreate = 2, kMod = 3, kValue = 4 };

// Selects [key, range_end). An empty range_end selects only `key`; "\0" selects all keys >= `key`.
struct RangeRequest {
  std::string key;
  std::string range_end;
  int64_t limit = 0;  // ≤ 0: no limit
  Revision revision;  // ≤ 0: the current revision
  SortOrder sort_order = SortOrder::kNone;
  SortTarget sort_target = SortTarget::kKey;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  Revision min_mod_revision, max_mod_revision, min_create_revision, max_create_revision;  // 0: unset
  bool operator==(const RangeRequest&) const = default;
};

struct PutRequest {
  std::string key;
  std::string value;
  LeaseId lease;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
  bool operator==(const PutRequest&) const = default;
};

struct DeleteRangeRequest {
  std::string key;
  std::string range_end;
  bool prev_kv = false;
  bool operator==(const DeleteRangeRequest&) const = default;
};

struct Compare {
  enum class Result : uint8_t { kEqual = 0, kGreater = 1, kLess = 2, kNotEqual = 3 };
  enum class Target : uint8_t { kVersion = 0, kCreate = 1, kMod = 2, kValue = 3, kLease = 4 };
  Result result = Result::kEqual;
  Target target = Target::kVersion;
  std::string key;
  std::string range_end;
  int64_t number = 0;  // the operand for every target except kValue; 0 if target_union is missing
  std::string value;   // the operand for kValue
  bool operator==(const Compare&) const = default;
};

struct TxnRequest;
// A nested transaction is immutable and shared, so that requests stay copyable values.
using RequestOp = std::variant<RangeRequest, PutRequest, DeleteRangeRequest, std::shared_ptr<const TxnRequest>>;

struct TxnRequest {
  std::vector<Compare> compare;
  std::vector<RequestOp> success;
  std::vector<RequestOp> failure;
};

struct CompactionRequest {
  Revision revision;
  bool physical = false;  // answer only after this member has deleted the data
  bool operator==(const CompactionRequest&) const = default;
};

struct LeaseGrantRequest {
  LeaseId id;       // 0 from a client: the backend picks an ID before proposing
  int64_t ttl = 0;  // seconds
  bool operator==(const LeaseGrantRequest&) const = default;
};

struct LeaseRevokeRequest {
  LeaseId id;
  bool operator==(const LeaseRevokeRequest&) const = default;
};

// The leader's decision that these leases have expired. Clients never send it. Each lease is revoked at a revision of
// its own, in the given order; leases that no longer exist are skipped.
struct LeaseExpiryRequest {
  std::vector<LeaseId> ids;
  bool operator==(const LeaseExpiryRequest&) const = default;
};

// The leader's note that these leases have so much time left, until a later note removes it (server/core/kv/lease_keeper.h). Clients
// never send it. Leases that no longer exist are skipped.
struct LeaseCheckpointRequest {
  struct Lease {
    LeaseId id;
    int64_t remaining = 0;  // seconds; 0 removes the checkpoint
    bool operator==(const Lease&) const = default;
  };
  std::vector<Lease> leases;
  bool operator==(const LeaseCheckpointRequest&) const = default;
};

enum class AlarmType : uint8_t { kNone = 0, kNoSpace = 1, kCorrupt = 2 };
enum class AlarmAction : uint8_t { kGet = 0, kActivate = 1, kDeactivate = 2 };

struct AlarmRequest {
  AlarmAction action = AlarmAction::kGet;
  uint64_t member_id = 0;
  AlarmType alarm = AlarmType::kNone;
  // A member raises NOSPACE, or ends all such alarms if no client has raised one. Clients never set it.
  bool automatic = false;
  bool operator==(const AlarmRequest&) const = default;
};

struct Member {
  uint64_t id = 0;
  std::string name;  // empty until the member has started and published it
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;
  // Random number chosen when the member's data directory is created. A member with the same ID but another incarnation
  // has lost its data, including its votes, and is refused. 0: not published yet. Clients do not see it.
  uint64_t incarnation = 0;
  // The member was added as a voter to a cluster with one voter. If it voted at once, the cluster would have no quorum
  // until it starts. So it is a learner until it has caught up; then the leader promotes it. Clients see a voter.
  bool awaits_vote = false;
  // SHA-256 of the member's public key (32 bytes). Empty: the member is known by a certificate authority, or not at all.
  std::string key;
  uint64_t replaces = 0;  // the lost member whose name this one took over when it joined; 0: none
  bool operator==(const Member&) const = default;
};

// The next three change who replicates and who votes. Their log entries also carry the resulting Raft configuration.
struct MemberAddRequest {
  uint64_t id = 0;  // 0 from a client: the backend picks an ID before proposing
  std::vector<std::string> peer_urls;
  bool is_learner = false;
  bool operator==(const MemberAddRequest&) const = default;
};

struct MemberRemoveRequest {
  uint64_t id = 0;
  bool retires = false;        // the machine may join again with its key. Clients never set it
  bool becomes_spare = false;  // the standby gives up its data, and keeps its ID and settings. Clients never set it
  bool operator==(const MemberRemoveRequest&) const = default;
};

struct MemberPromoteRequest {
  uint64_t id = 0;
  bool operator==(const MemberPromoteRequest&) const = default;
};

struct MemberUpdateRequest {
  uint64_t id = 0;
  std::vector<std::string> peer_urls;
  bool operator==(const MemberUpdateRequest&) const = default;
};

// Permits nodes to join the cluster (storage/cluster/admissions.h).
enum class AdmissionKind : uint8_t {
  kToken = 1,  // to everybody who has the token
  kKey = 2,    // to the owner of a public key
};
inline constexpr uint64_t kAnyNumberOfUses = ~uint64_t{0};
struct Admission {
  AdmissionKind kind = AdmissionKind::kToken;
  std::string hash;                  // SHA-256 of the token's secret, or the key as in Member::key (32 bytes)
  int64_t expires = 0;               // Unix seconds
  uint64_t uses = kAnyNumberOfUses;  // how many more nodes may join
  bool revoked = false;
  bool operator==(const Admission&) const = default;
};

// Creates a join token. The secret stays with the member that creates it.
struct TokenCreateRequest {
  std::string secret_hash;           // SHA-256 (32 bytes)
  int64_t expires = 0;               // Unix seconds
  uint64_t uses = kAnyNumberOfUses;  // at least 1
  int64_t unix_seconds = 0;          // the proposer's time
  bool operator==(const TokenCreateRequest&) const = default;
};

// Revokes every permission to join.
struct TokensRevokeRequest {
  bool operator==(const TokensRevokeRequest&) const = default;
};

// Registers a node that joins, as a learner or as a spare. Clients never send it. server/core/membership/join_rules.h has the rules.
struct MemberJoinRequest {
  uint64_t id = 0;  // chosen by the proposer
  std::string name;
  std::string zone;  // empty: unknown
  std::vector<std::string> peer_urls;
  std::string key;           // as Member::key
  std::string secret_hash;   // of its token; empty: it has no token, and its key is admitted
  int64_t unix_seconds = 0;  // the proposer's time
  uint64_t replaces = 0;     // the lost member whose name the node takes over, or its own ID as a spare; 0: none
  bool as_spare = false;
  bool operator==(const MemberJoinRequest&) const = default;
};

// A member publishes its attributes when it starts. Clients never send it.
struct MemberPublishRequest {
  uint64_t id = 0;
  std::string name;
  std::vector<std::string> client_urls;
  uint64_t incarnation = 0;  // 0: sent by a version without incarnations; the stored one is kept
  std::string key;           // as Member::key; sets it only if the member has none
  bool operator==(const MemberPublishRequest&) const = default;
};

// The initial members of a cluster: the first log entry, identical on all of them. Clients never send it.
struct MemberBootstrapRequest {
  std::vector<Member> members;
  bool operator==(const MemberBootstrapRequest&) const = default;
};

// Raises the format of the commands in the log (storage/state/command.h). Only the leader proposes it (command_format.h).
struct FormatRaiseRequest {
  uint8_t format = 0;
  std::string version;  // of the leader's program, which can read this format
  bool operator==(const FormatRaiseRequest&) const = default;
};

// Makes the listed members the voters of the cluster, and all others learners. The leader proposes it to heal the cluster
// (server/healing/controller/controller.h). The store keeps the last of these changes for operators.
struct VotersRequest {
  std::vector<uint64_t> ids;  // ascending, at least one
  std::string why;            // for operators
  int64_t unix_seconds = 0;
  bool operator==(const VotersRequest&) const = default;
};

// Changes a replicated setting of the membership controller. storage/cluster/cluster_settings.h lists them.
struct SettingRequest {
  std::string name;
  std::string value;  // empty: removes the setting
  bool operator==(const SettingRequest&) const = default;
};

// One member continues the cluster after the quorum was lost for good (server/startup/start/forced_cluster.h). It removes the
// others, which may join again with their keys, and skips revisions, because the lost members may have used them.
struct RecoveryRequest {
  std::vector<uint64_t> lost;  // all other members, ascending
  uint64_t last_term = 0;      // of the last entry that the remaining member had
  uint64_t last_index = 0;     // of that entry
  int64_t revisions = 0;       // how many to skip; all earlier ones are compacted
  int64_t unix_seconds = 0;
  bool operator==(const RecoveryRequest&) const = default;
};

// Records that a member's data contradicts that of the cluster. The member keeps its data aside and is replaced. The record
// stays until an operator confirms it.
struct IncidentRequest {
  enum class Kind : uint8_t {
    kLoss = 0,        // the member has applied entries that the cluster has lost
    kDifference = 1,  // the same entries have led to other data
  };
  Kind kind = Kind::kLoss;
  uint64_t member_id = 0;
  std::string name;  // of the member
  int64_t unix_seconds = 0;
  uint64_t term = 0;      // kLoss: of the member's last applied entry
  int64_t revisions = 0;  // kLoss: as in RecoveryRequest. They are skipped once for each loss
  bool operator==(const IncidentRequest&) const = default;
};
inline const char* IncidentName(IncidentRequest::Kind kind) {
  return kind == IncidentRequest::Kind::kLoss ? "loss" : "difference";
}

// Who makes a request, as long as authentication is enabled.
struct Identity {
  std::string user;
  uint64_t revision = 0;  // the AuthState::revision at which the credentials were valid; 0: the caller has shown none
  WriteName name = {};    // of a forwarded write; also without authentication
  bool operator==(const Identity&) const = default;
};

// Access to the keys of a range (key_range.h).
struct Permission {
  static constexpr int32_t kRead = 0, kWrite = 1, kReadWrite = 2;
  int32_t type = kRead;  // as in etcd, other values are stored and permit nothing
  std::string key;
  std::string range_end;
  bool operator==(const Permission&) const = default;
};

// A change of users or roles (auth_state.h), or a login with a simple token. It never contains a password or a token.
struct AuthRequest {
  // The log stores these numbers.
  enum class Kind : uint8_t {
    kEnable = 0,
    kDisable = 1,
    kUserAdd = 2,
    kUserDelete = 3,
    kUserChangePassword = 4,
    kUserGrantRole = 5,
    kUserRevokeRole = 6,
    kRoleAdd = 7,
    kRoleDelete = 8,
    kRoleGrantPermission = 9,
    kRoleRevokePermission = 10,
    kLogin = 11,
  };
  Kind kind = Kind::kEnable;
  std::string user{};
  std::string role{};
  std::string hash{};  // bcrypt of the password; kLogin: SHA-256 of the token's secret
  bool no_password = false;
  std::optional<Permission> permission{};
  uint64_t revision = 0;  // kLogin: the AuthState::revision at which the password was checked
  bool operator==(const AuthRequest&) const = default;
};

// A change of the archive's state. Clients never send it. storage/cluster/archive_rows.h says what each kind does.
struct ArchiveRequest {
  // The log stores these numbers.
  enum class Kind : uint8_t { kStart = 0, kStop = 1, kMark = 2, kProgress = 3, kIncident = 4, kFork = 5 };
  Kind kind = Kind::kStart;
  uint64_t timeline = 0;
  uint64_t number = 0;
  std::string data{};  // kStart: a secret, which is never printed
  bool operator==(const ArchiveRequest&) const = default;
};
inline const char* ArchiveRequestName(ArchiveRequest::Kind kind) {
  constexpr const char* kNames[] = {"archive_start",    "archive_stop",     "archive_mark",
                                    "archive_progress", "archive_incident", "archive_fork"};
  return kNames[static_cast<uint8_t>(kind)];
}

// A step of a live move from etcd. Clients never send it. storage/state/move_commands.h says what each kind does.
struct MoveRequest {
  // The log stores these numbers.
  enum class Kind : uint8_t {
    kSource = 0,
    kTransition = 1,
    kRevisions = 2,
    kCompaction = 3,
    kLeases = 4,
    kUsers = 5,
    kEvidence = 6,
    kReport = 7,
    kCheck = 8,
  };
  Kind kind = Kind::kSource;
  uint8_t phase = 0;
  uint64_t fence = 0;
  int64_t number = 0;
  std::string data{};  // may have secrets, and is never printed
  bool operator==(const MoveRequest&) const = default;
};
inline const char* MoveRequestName(MoveRequest::Kind kind) {
  constexpr const char* kNames[] = {"move_source",     "move_transition", "move_revisions",
                                    "move_compaction", "move_leases",     "move_users",
                                    "move_evidence",   "move_report",     "move_check"};
  return kNames[static_cast<uint8_t>(kind)];
}

// Every request that goes through the log, from clients or from the members themselves.
using WriteRequest =
    std::variant<PutRequest, DeleteRangeRequest, TxnRequest, CompactionRequest, LeaseGrantRequest, LeaseRevokeRequest,
                 AlarmRequest, LeaseExpiryRequest, MemberAddRequest, MemberRemoveRequest, MemberPromoteRequest,
                 MemberUpdateRequest, MemberPublishRequest, MemberBootstrapRequest, FormatRaiseRequest, VotersRequest,
                 SettingRequest, MemberJoinRequest, TokenCreateRequest, TokensRevokeRequest, RecoveryRequest,
                 IncidentRequest, AuthRequest, ArchiveRequest, MoveRequest, LeaseCheckpointRequest>;

}  // namespace regent::api
