// What the cluster replicates about a live move from etcd (move_state.h). The rows exist from command format 8 on, from the start
// of a move to its end. A store that is restored as a new cluster has none.
//
//   row 'm' 'v' 's'  -> phase:1 fence:v salt:v returned:v owed:v check:v quiet:v compared:v different:v key:t (copied:v switched:v)?
//   row 'm' 'v' 'o'  -> MoveSource
//   row 'm' 'v' 'e'  -> MoveEvidence
//
// A struct is its fields in order. v, and any number: a varint. t, and any text: its length and its bytes. A list begins with its
// length. Times are Unix seconds by the leader's clock. The fields about kine belong to command format 9, and those marked so to format
// 10. Each of these groups is left out while its first field is 0 or empty. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/cluster/move_state.h"

namespace regent::storage {

inline constexpr std::string_view kMoveStateRow = "mvs", kMoveSourceRow = "mvo", kMoveEvidenceRow = "mve";

// How to reach the source. `key` and `password` are never printed.
struct MoveSource {
  std::vector<std::string> urls;
  std::string authorities, certificate, key;  // PEM
  std::string user, password;
  uint64_t cluster_id = 0;
  std::string version;    // the oldest among its members, such as "3.5.21"
  int64_t empty_row = 0;  // see storage/mvcc/hash_kv.h
  bool is_kine = false;   // or k8s-dqlite, which descends from it. Neither has a cluster ID

  const char* name() const { return is_kine ? "kine" : "etcd"; }
  bool operator==(const MoveSource&) const = default;
};

// A put that no member has forwarded.
struct DirectWrite {
  std::string key;
  int64_t at = 0;
  bool operator==(const DirectWrite&) const = default;
};

// One result of server/features/move/source_evaluation.h. With neither flag, it is a note.
struct SourceFinding {
  std::string name;  // for programs
  bool warns = false;
  bool stops = false;             // the next step: the switch, the end of the way back, or the finish
  std::string text;               // sentences that say what to do
  std::vector<std::string> keys;  // that it concerns. Only the control socket shows them
  bool operator==(const SourceFinding&) const = default;
};

struct EtcdMember {
  std::string name;
  std::vector<std::string> peer_urls;
  bool has_url = false;  // it has answered at a URL of the source
  bool operator==(const EtcdMember&) const = default;
};

// What the leader has found out.
struct MoveEvidence {
  int64_t at = 0;
  int64_t source_revision = 0;
  int64_t lag_ms = 0;  // how long the store took to reach that revision, or has taken so far
  int64_t equal_hashes = 0, hashed_revision = 0, hashed_at = 0;
  int64_t watched_since = 0;               // for direct writes; 0: not now
  std::vector<DirectWrite> direct_writes;  // the last one of some keys, newest first
  std::string copy;                        // how far a copy of a snapshot is; empty: none runs
  std::string problem;                     // that keeps the leader from going on
  std::string difference;                  // between the source and the store
  int64_t hashed_fence = 0;                // of the last switch after which the hashes were compared
  int64_t checked = 0;                     // the last MoveRecord::check that has its verdict
  std::string refusal;                     // that verdict; empty: the cluster may switch
  std::string abandoned;                   // why the last switch was given up
  // Format 10:
  MoveState evaluated;  // the findings hold only in this state
  std::vector<SourceFinding> findings;
  std::vector<EtcdMember> voters;  // as etcd has last shown them: on the way back, it may be stopped
  int64_t quota_bytes = 0;         // the smallest of theirs; 0: unknown
  int64_t evaluated_source = 0;    // DigestOfSource; 0: it changed during the survey
  bool operator==(const MoveEvidence&) const = default;
};

// What one member has forwarded since its last report. Each report shows that it reaches the source.
struct MoveReport {
  std::vector<int64_t> puts;            // the revisions of writes that put a key
  int64_t compared = 0, different = 0;  // reads that it has repeated on its own store
  std::string different_key;
  std::vector<int64_t> leases;  // granted or renewed. Format 10
};

struct MoveRecord {
  MoveState state;
  uint32_t salt = 0;            // random, and not 0. So two clusters that follow one source never share a fence
  uint32_t returned_fence = 0;  // of the last way back that was completed
  // A recovery cannot skip revisions while the source chooses them. The switch does it instead.
  int64_t owed_revisions = 0;
  int64_t check = 0, quiet_seconds = 0;  // the last request to check whether the cluster may switch
  int64_t compared = 0, different = 0;   // the sums of all reports
  std::string different_key;             // the last one
  // Only with kine. The last copy has no history up to the first revision, and the switch has taken over the second.
  int64_t copied_revision = 0, switched_revision = 0;
  MoveSource source;
  MoveEvidence evidence;

  // The invented member for which a fence's alarm is raised.
  uint64_t FenceId(uint32_t fence) const { return uint64_t{salt} << 32 | fence; }
  bool IsFenceId(uint64_t member) const { return member == FenceId(static_cast<uint32_t>(member)); }
};

std::string EncodeMoveState(const MoveRecord& record);
std::string EncodeMoveSource(const MoveSource& source);
int64_t DigestOfSource(const MoveSource& source);  // of its URLs and certificates; not 0
std::string EncodeMoveEvidence(const MoveEvidence& evidence);
std::string EncodeMoveReport(const MoveReport& report);

// Sets the part of `record` that the row has. False: it is malformed.
bool ParseMoveRow(std::string_view row, std::string_view value, MoveRecord& record);
std::optional<MoveReport> ParseMoveReport(std::string_view bytes);

}  // namespace regent::storage
