// The replicated state of the archive, from command format 7 on, and how an api::ArchiveRequest changes it.
//
//   kind       effect
//   kStart     `data` is the site file. `timeline` begins if there is none. Otherwise `number` must name the present
//              one, unless the file is the same
//   kStop      removes all rows
//   kMark      `data` is a restore point with its number, revision, time and notes; apply adds the rest. `number` is random
//   kProgress  `data` is the progress
//   kIncident  `data` is a text for operators; an empty one ends the incident
//   kFork      the timeline `number` begins, with the incident `data`
//
// All but kStart are refused unless `timeline` is the present one, and a restore point unless it has the next number.
//
//   row 'm' 'z' 's'           -> timeline:8 site file
//   row 'm' 'z' 'n'           -> restore point                  the newest one
//   row 'm' 'z' 'm' number:8  -> restore point from:v users:v users_changed:1 count:v (second:s revision:s)*
//                                                      notes are differences to the note before
//   row 'm' 'z' 'p'           -> restorable checked base base_bytes:v log_bytes:v count:v (restore point restore point)* error
//                                oldest:v verified_number:v verified_at:v warning
//   row 'm' 'z' 'i'           -> the incident
//   restore point = number:v revision:v time:v previous:v id:v
//
// v, s and texts are encoded as in storage/state/command.cc. All times are Unix seconds by the bucket's clock; 0: unknown.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/auth_state.h"
#include "api/contract/requests.h"
#include "storage/engine/engine.h"

namespace regent::storage {

class Mvcc;

inline constexpr uint64_t kRestorePointsKept = 1000;

// A point in the history that the cluster has agreed on. Its ID is a hash of the previous ID and a
// random number. So two histories have no restore point in common after they part, even if they make the same changes.
struct RestorePoint {
  uint64_t number = 0;  // counts from 1 in each timeline; 0: no restore point
  int64_t revision = 0;
  int64_t time = 0;       // at which the store had reached `revision`
  uint64_t previous = 0;  // the ID of the restore point before; 0 for the first
  uint64_t id = 0;

  bool Follows(const RestorePoint& other) const { return number == other.number + 1 && previous == other.id; }
  auto operator<=>(const RestorePoint&) const = default;
};

// The store had reached `revision` when this second began. The second 0 says that the revisions up to this one may be older than
// the other notes of the restore point tell.
struct TimeNote {
  int64_t second = 0;
  int64_t revision = 0;
  bool operator==(const TimeNote&) const = default;
};

struct RestorePointRow {
  RestorePoint restore_point;
  int64_t from = 0;    // the revision of the restore point before
  uint64_t users = 0;  // UsersVersion
  bool users_changed = false;
  std::vector<TimeNote> notes;  // with ascending revisions above `from`, up to that of the restore point
  bool operator==(const RestorePointRow&) const = default;
};

// Nothing between the two restore points can be restored.
struct ArchiveHole {
  RestorePoint from;
  RestorePoint to;
  bool operator==(const ArchiveHole&) const = default;
};

// What the leader knows about the present timeline in the bucket. It serves the status and the next leader; a restore relies
// on the bucket alone.
struct ArchiveProgress {
  RestorePoint restorable;  // the log reaches from `base` to here
  RestorePoint checked;     // a list of the bucket has shown that up to here
  RestorePoint base;        // the newest one
  uint64_t base_bytes = 0;
  uint64_t log_bytes = 0;          // since the base
  std::vector<ArchiveHole> holes;  // oldest first
  std::string error;               // why uploads fail

  int64_t oldest = 0;            // the time of the oldest base
  uint64_t verified_number = 0;  // of the last base that has passed the verification; 0: none
  int64_t verified_at = 0;       // the last success
  std::string warning;           // why verification or retention cannot do their work, or about another timeline
  bool operator==(const ArchiveProgress&) const = default;
};

struct ArchiveState {
  uint64_t timeline = 0;  // 0: there is no archive
  std::string site;       // a secret
  RestorePointRow newest;
  ArchiveProgress progress;
  std::string incident;
};

// Changes with each change of the users, the roles or the switch for authentication.
inline uint64_t UsersVersion(const api::AuthState& auth) { return 2 * auth.revision + (auth.enabled ? 1 : 0); }

std::string EncodeRestorePointRow(const RestorePointRow& row);
std::string EncodeArchiveProgress(const ArchiveProgress& progress);

// A malformed row ends the process.
ArchiveState LoadArchive(const Rows& rows);
std::optional<RestorePointRow> LoadRestorePoint(const Rows& rows, uint64_t number);  // nullopt: it is not kept

// "site", "newest", "restore point", "progress" or "incident"; empty if the row is malformed.
std::string_view ArchiveRowName(std::string_view row, std::string_view value);

// Changes `state`, and adds the rows to the current entry of `mvcc`. After an error, nothing has changed.
absl::Status ApplyArchiveRequest(const api::ArchiveRequest& request, uint64_t users, ArchiveState& state, Mvcc& mvcc);

}  // namespace regent::storage
