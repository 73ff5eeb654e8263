// What a cluster records in order to heal. The records share the rows of the settings (cluster_rows.h), so they travel in
// snapshots and a restore drops them. They exist from command format 3 on.
//
//   name              value
//   quota             BYTES                          for members without --quota-backend-bytes; the leader sets it
//   automatic-alarm   on                             no client has raised one of the active NOSPACE alarms
//   terms             TERM:INDEX (" " TERM:INDEX)*   the first applied entry of each of the last 512 terms
//   fingerprints      TERM:CRC (" " TERM:CRC)*       of the last 512 terms that have a command; from command format 15 on
//   revisions-raised  TERM                           in which revisions were last skipped because of a loss
//   incident/ID       ("loss" | "difference") " " UNIX-SECONDS " " NAME
//   retired/ID        INDEX " " KEY " " NAME         the entry that retired the member, and its key in hexadecimal
//   spare/ID          INDEX " " KEY " " NAME         the same of a node without data; from command format 5 on
//
// A SettingRequest can set the quota, and remove an incident or a retired member. Apply writes all other values. All
// functions are pure, and skip values that are malformed.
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
// A named write that was born before this log index has no effect (server/core/replica/named_writes.h). It only rises.
inline constexpr char kWriteFenceRecord[] = "write-fence";
inline constexpr std::string_view kIncidentRecords = "incident/";
inline constexpr std::string_view kRetiredRecords = "retired/";
inline constexpr std::string_view kSpareRecords = "spare/";

inline constexpr size_t kTermsKept = 512;
inline constexpr size_t kMemberRecordsKept = 100;  // incidents, and again retired members; the oldest ones go

bool IsHealingRecord(std::string_view name);
// Whether a SettingRequest may make this change of a record.
bool MayChangeRecord(const api::SettingRequest& change);

// 0: there is no such record.
int64_t NumberIn(const SettingMap& settings, const std::string& name);

std::vector<raft::TermRun> TermsIn(const SettingMap& settings);  // ascending
api::SettingRequest WithTerm(const SettingMap& settings, raft::TermRun newest);

// Disks that go back in time forget their votes, and can elect a second leader of a term. The first command of the term tells the
// two histories apart, because each process numbers its commands from a random start. No write of the term precedes it.
struct TermFingerprint {
  raft::Term term;
  uint32_t crc = 0;  // CRC-32C of the first commands of all terms up to this one
  bool operator==(const TermFingerprint&) const = default;
};
std::vector<TermFingerprint> FingerprintsIn(const SettingMap& settings);  // ascending
api::SettingRequest WithFingerprint(const SettingMap& settings, const raft::Entry& first_command);

std::vector<api::IncidentRequest> IncidentsIn(const SettingMap& settings);  // oldest first; without term and revisions
api::SettingRequest RecordOf(const api::IncidentRequest& incident);

// A node that Raft does not know, and that the cluster knows by its key: a retired member or a spare.
struct NodeRecord {
  uint64_t id = 0;
  uint64_t index = 0;  // of the entry that wrote the record
  std::string key;     // as api::Member::key
  std::string name;
};
std::vector<NodeRecord> RetiredIn(const SettingMap& settings);  // oldest first
api::SettingRequest RetiredRecord(const NodeRecord& member);

// A standby that becomes a spare keeps its ID; a spare that becomes a standby gets a new one.
std::vector<NodeRecord> SparesIn(const SettingMap& settings);  // oldest first
api::SettingRequest SpareRecord(const NodeRecord& spare);
bool IsSpare(const SettingMap& settings, uint64_t id);

}  // namespace regent::storage
