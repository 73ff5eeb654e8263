// Encodes and decodes the replicated records with which a cluster detects and repairs failures by itself: the history
// of its Raft terms, incidents, and nodes that are not members. The records are stored as text in the rows of the
// settings (cluster_rows.h), so they travel in snapshots, and a restore drops them. They exist from command format 3 on
// (storage/disk/formats.h).
//
// An *incident* is a loss of writes or a difference between members' data, which the status reports until an operator
// confirms it. A *retired* member was dropped while it was unreachable, and may return. A *spare* is a node without
// data.
//
//   name              value
//   quota             BYTES                          for members without --quota-backend-bytes; the leader sets it
//   automatic-alarm   on                             the active NOSPACE alarms are the cluster's own, not a client's
//   terms             TERM:INDEX (" " TERM:INDEX)*   the first applied entry of each of the last 512 terms
//   fingerprints      TERM:CRC (" " TERM:CRC)*       see TermFingerprint; from command format 15 on
//   revisions-raised  TERM                           the last term in which the revision jumped; see below
//   incident/ID       ("loss" | "difference") " " UNIX-SECONDS " " NAME
//   retired/ID        INDEX " " KEY " " NAME         the entry that retired the member, and its public key in hex
//   spare/ID          INDEX " " KEY " " NAME         the same for a spare; from command format 5 on
//
// After a loss of writes, the store's revision jumps ahead, so that revisions that clients have already seen are not
// used again for other writes. "revisions-raised" keeps one loss from causing several jumps.
//
// A SettingRequest in the log can set the quota, raise the write fence (see below), and remove an incident or a retired
// member. The state machine writes all other values itself. All functions are pure, and skip malformed values. Those
// that return a SettingRequest only build the record's new name and value, which the caller stores.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"
#include "raft/types.h"

namespace regent::storage {

using SettingMap = std::map<std::string, std::string>;

inline constexpr char kQuotaRecord[] = "quota";
inline constexpr char kAutomaticAlarmRecord[] = "automatic-alarm";
inline constexpr char kTermsRecord[] = "terms";
inline constexpr char kFingerprintsRecord[] = "fingerprints";
inline constexpr char kRaisedRecord[] = "revisions-raised";
// The *write fence*, a log index that only rises, keeps a delayed write from taking effect. A forwarded write carries
// an index from before it was sent, and is refused if that index is below the fence. If a write's answer is lost, a
// member raises the fence above the write's index. A write that has not run by then never will, and can be retried
// safely (server/core/replica/named_writes.h).
inline constexpr char kWriteFenceRecord[] = "write-fence";
inline constexpr std::string_view kIncidentRecords = "incident/";
inline constexpr std::string_view kRetiredRecords = "retired/";
inline constexpr std::string_view kSpareRecords = "spare/";

inline constexpr size_t kTermsKept = 512;
// The limit for incidents, and separately for retired members. The oldest records are dropped.
inline constexpr size_t kMemberRecordsKept = 100;

bool IsHealingRecord(std::string_view name);
// Whether a SettingRequest may make this change of a record.
bool MayChangeRecord(const api::SettingRequest& change);

// The value of a numeric record, such as the quota; 0 if there is no such record.
int64_t NumberIn(const SettingMap& settings, const std::string& name);

std::vector<raft::TermRun> TermsIn(const SettingMap& settings);  // ascending
// The record "terms" with `newest` appended.
api::SettingRequest WithTerm(const SettingMap& settings, raft::TermRun newest);

// Detects a split brain. Members whose disks are reset to older images forget their votes, and can elect a second
// leader in the same term. The first command of the term tells the two histories apart, because each process numbers
// its commands from a random start, and no write of the term precedes that command. The record keeps a fingerprint for
// each of the last 512 terms that have a command.
struct TermFingerprint {
  raft::Term term;
  uint32_t crc = 0;  // CRC-32C of the first commands of all terms up to this one
  bool operator==(const TermFingerprint&) const = default;
};
std::vector<TermFingerprint> FingerprintsIn(const SettingMap& settings);  // ascending
// The record "fingerprints" with the term of `first_command` appended.
api::SettingRequest WithFingerprint(const SettingMap& settings, const raft::Entry& first_command);

std::vector<api::IncidentRequest> IncidentsIn(const SettingMap& settings);  // oldest first; without term and revisions
api::SettingRequest RecordOf(const api::IncidentRequest& incident);

// A node that Raft does not know, and that the cluster recognizes by its public key: a retired member or a spare.
struct NodeRecord {
  uint64_t id = 0;
  uint64_t index = 0;  // of the entry that wrote the record
  std::string key;     // the public key, as in api::Member::key
  std::string name;
};
std::vector<NodeRecord> RetiredIn(const SettingMap& settings);  // oldest first
api::SettingRequest RetiredRecord(const NodeRecord& member);

// A standby (a member without a vote) that becomes a spare keeps its ID. A spare that becomes a standby gets a new ID.
std::vector<NodeRecord> SparesIn(const SettingMap& settings);  // oldest first
api::SettingRequest SpareRecord(const NodeRecord& spare);
bool IsSpare(const SettingMap& settings, uint64_t id);

}  // namespace regent::storage
