// The replicated state of the archive, which is the cluster's continuous backup to a bucket. Raft replicates this state
// so that any new leader can continue the uploads. This file defines the state, its rows in the store, and the commands
// that change it. The commands require version 7 or later of the cluster's format for Raft commands.
//
//   site file      the bucket's address, its credentials and the encryption key
//   timeline       everything that is uploaded since one start of the archive; it has a random ID
//   restore point  a revision up to which the cluster has agreed to upload the changes
//   base, log      a full copy of the keys at a restore point; the changes since the previous restore point
//   incident       a fault, such as a damaged base, that the status reports until `regent confirm`
//
// The command is an api::ArchiveRequest, with the fields `kind`, `timeline`, `number` and `data`:
//
//   kStart     Stores the site file `data`. If no archive runs, begins the timeline `timeline`. If an archive runs, a
//              different site file is accepted only if `number` is the current timeline. So of two operators who start
//              an archive at once, the second does not replace the first one's site file.
//   kStop      Removes all rows.
//   kMark      Adds a restore point. `data` is a RestorePointRow with the number, revision, time and notes; the state
//              machine fills in the rest. `number` is a random input for the restore point's ID.
//   kProgress  Stores the ArchiveProgress `data`.
//   kIncident  Stores the incident `data`, a text for operators. An empty text ends the incident.
//   kFork      Begins the new timeline `number`, with the incident `data`. The leader proposes it when another
//              cluster, such as a clone, writes to the current timeline.
//
// All kinds but kStart are refused unless `timeline` is the current timeline. A restore point is refused unless it has
// the next number. The rows are:
//
//   row 'm' 'z' 's'           -> timeline:8 site_file
//   row 'm' 'z' 'n'           -> restore_point                                     (the newest one)
//   row 'm' 'z' 'm' number:8  -> restore_point from:v users:v users_changed:1 count:v (second:s revision:s)*
//                                (a RestorePointRow; each note is stored as its difference from the previous note)
//   row 'm' 'z' 'p'           -> restorable checked base base_bytes:v log_bytes:v
//                                count:v (restore_point restore_point)* error
//                                oldest:v verified_number:v verified_at:v warning  (the ArchiveProgress)
//   row 'm' 'z' 'i'           -> incident
//   restore_point = number:v revision:v time:v previous:v id:v
//
// :1 and :8 are sizes in bytes, :v is a varint, and :s a zigzag varint. These and the strings are encoded as in
// storage/state/command.cc. All times are Unix seconds by the bucket's clock; 0 means unknown.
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

// The store keeps the rows of this many of the newest restore points.
inline constexpr uint64_t kRestorePointsKept = 1000;

// A point in the history that the cluster has agreed on. Its ID is a hash of the previous ID and a random number. So a
// cluster and its clone have no restore point in common after they diverge, even if they make the same changes.
struct RestorePoint {
  uint64_t number = 0;  // counts from 1 in each timeline; 0: no restore point
  int64_t revision = 0;
  int64_t time = 0;       // when the store had reached `revision`
  uint64_t previous = 0;  // the ID of the previous restore point; 0 for the first
  uint64_t id = 0;

  bool Follows(const RestorePoint& other) const { return number == other.number + 1 && previous == other.id; }
  auto operator<=>(const RestorePoint&) const = default;
};

// Maps a time to a revision, for point-in-time restores: the store had reached `revision` when `second` began. A note
// whose `second` is 0 is a warning instead: the revisions up to `revision` may have been written earlier than the other
// notes of the restore point say.
struct TimeNote {
  int64_t second = 0;
  int64_t revision = 0;
  bool operator==(const TimeNote&) const = default;
};

// A restore point, with the data that is needed to write its log.
struct RestorePointRow {
  RestorePoint restore_point;
  int64_t from = 0;             // the revision of the previous restore point
  uint64_t users = 0;           // the UsersAndSettingsVersion at this restore point
  bool users_changed = false;   // the users or the archived settings, since the previous restore point
  std::vector<TimeNote> notes;  // with ascending revisions above `from`, up to that of the restore point
  bool operator==(const RestorePointRow&) const = default;
};

// A period between two restore points that cannot be restored, because logs are missing.
struct ArchiveHole {
  RestorePoint from;
  RestorePoint to;
  bool operator==(const ArchiveHole&) const = default;
};

// What the leader knows about the objects of the current timeline in the bucket. The status and the next leader use it;
// a restore relies on the bucket alone.
struct ArchiveProgress {
  RestorePoint restorable;  // the logs reach from `base` to here without a gap; number 0: there is no usable base
  RestorePoint checked;     // a list of the bucket has confirmed the logs up to here
  RestorePoint base;        // the restore point of the newest base
  uint64_t base_bytes = 0;
  uint64_t log_bytes = 0;          // the size of the logs since that base
  std::vector<ArchiveHole> holes;  // oldest first
  std::string error;               // why uploads fail; empty if they work

  int64_t oldest = 0;            // the time of the oldest base
  uint64_t verified_number = 0;  // the restore point number of the last base that passed verification; 0: none
  int64_t verified_at = 0;       // the time of the last successful verification
  std::string warning;           // why verification or retention fails, or that another timeline competes
  bool operator==(const ArchiveProgress&) const = default;
};

// The content of the rows, except for the older restore points.
struct ArchiveState {
  uint64_t timeline = 0;  // 0: there is no archive
  std::string site;       // the text of the site file; a secret
  RestorePointRow newest;
  ArchiveProgress progress;
  std::string incident;  // empty: none
};

// A number that changes whenever a user or a role changes, or authentication is switched on or off.
inline uint64_t UsersVersion(const api::AuthState& auth) { return 2 * auth.revision + (auth.enabled ? 1 : 0); }

// The archive stores the ArchivedSettings (archived_settings.h) together with the users. `settings` is their checksum.
inline uint64_t UsersAndSettingsVersion(const api::AuthState& auth, uint32_t settings) {
  return UsersVersion(auth) + (uint64_t{settings} << 32);
}

// These two encode the `data` of the commands kMark and kProgress.
std::string EncodeRestorePointRow(const RestorePointRow& row);
std::string EncodeArchiveProgress(const ArchiveProgress& progress);

// Both read from the store's rows. A malformed row ends the process.
ArchiveState LoadArchive(const Rows& rows);
// nullopt: there is no restore point with this number among the last kRestorePointsKept.
std::optional<RestorePointRow> LoadRestorePoint(const Rows& rows, uint64_t number);

// Validates one of the rows above, and returns its type: "site", "newest", "mark" (a restore point), "progress" or
// "incident". Returns an empty string if the row is malformed.
std::string_view ArchiveRowName(std::string_view row, std::string_view value);

// Applies a command: changes `state`, and adds the changed rows to the log entry that `mvcc` is applying. `users` is
// the current UsersAndSettingsVersion. After an error, nothing has changed.
absl::Status ApplyArchiveRequest(const api::ArchiveRequest& request, uint64_t users, ArchiveState& state, Mvcc& mvcc);

}  // namespace regent::storage
