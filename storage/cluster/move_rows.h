// The replicated record of a live move, an online migration from a running etcd or kine (the *source*). The record is
// kept in the store, so that every member can route calls and show the status, and a new leader can continue the move.
// move_state.h defines the phases and the *fence*, the numbered alarm that stops etcd's writes at the switch.
//
// The rows exist from command format 8 on (storage/disk/formats.h), from the start of a move to its end. A store that
// is restored as a new cluster has none.
//
//   row 'm' 'v' 's'  -> phase:1 fence:v salt:v returned:v owed:v check:v quiet:v compared:v different:v key:t
//                       (copied:v switched:v)?       the MoveRecord without its source and its evidence
//   row 'm' 'v' 'o'  -> MoveSource
//   row 'm' 'v' 'e'  -> MoveEvidence
//
// A struct is encoded as its fields in order. `v`, and any number in a struct, is a varint. `t`, and any text, is its
// length and its bytes. A list begins with its length. Times are Unix seconds by the leader's clock.
//
// Two groups of fields need a newer command format: the fields about kine need format 9, and the fields labelled
// "Format 10" need format 10. In each row or struct, such a group is encoded only if its first field is neither 0 nor
// empty, so that older members can read the rest.
//
// All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/cluster/move_state.h"
#include "storage/engine/keys.h"

namespace regent::storage {

inline constexpr std::string_view kMoveStateRow = "mvs", kMoveEvidenceRow = "mve";

// How to reach the source. `key` and `password` are never printed.
struct MoveSource {
  std::vector<std::string> urls;
  std::string authorities, certificate, key;  // PEM: the trusted CAs, and the client's certificate and private key
  std::string user, password;
  uint64_t cluster_id = 0;
  std::string version;    // the oldest version among the source's members, such as "3.5.21"
  int64_t empty_row = 0;  // needed to reproduce etcd's hash: HashKvRequest::empty_row in storage/mvcc/hash_kv.h
  bool is_kine = false;   // also for k8s-dqlite, which descends from kine. Neither has a cluster ID

  const char* name() const { return is_kine ? "kine" : "etcd"; }
  bool operator==(const MoveSource&) const = default;
};

// A put that a client has sent directly to the source: no member of Regent has forwarded it.
struct DirectWrite {
  std::string key;
  int64_t at = 0;
  bool operator==(const DirectWrite&) const = default;
};

// One result of the leader's periodic inspection of the source (server/features/move/source_evaluation.h). With neither
// flag, the finding is only a note.
struct SourceFinding {
  std::string name;  // for programs
  bool warns = false;
  bool stops = false;             // blocks the next step: the switch, the end of the way back to etcd, or the finish
  std::string text;               // sentences that say what to do
  std::vector<std::string> keys;  // the keys that the finding concerns. Only the control socket shows them
  bool operator==(const SourceFinding&) const = default;
};

struct EtcdMember {
  std::string name;
  std::vector<std::string> peer_urls;
  bool has_url = false;  // the member has answered at one of MoveSource::urls
  bool operator==(const EtcdMember&) const = default;
};

// What the leader has observed about the source and the copy. The status shows it.
struct MoveEvidence {
  int64_t at = 0;
  int64_t source_revision = 0;  // the source's revision at the time `at`
  int64_t lag_ms = 0;           // how long the store took to reach that revision, or has taken so far
  // How often the hashes of both sides were equal, and the revision and the time of the last such comparison.
  int64_t equal_hashes = 0, hashed_revision = 0, hashed_at = 0;
  int64_t watched_since = 0;               // since when the leader looks for direct writes; 0: it does not now
  std::vector<DirectWrite> direct_writes;  // the last direct write of a few keys, newest first
  std::string copy;                        // the progress of a copy from a snapshot; empty: no copy runs
  std::string problem;                     // the error that keeps the leader from going on; empty: none
  std::string difference;                  // how the store differs from the source; empty: no difference is known
  int64_t hashed_fence = 0;                // the fence of the last switch after which the hashes were compared
  int64_t checked = 0;                     // the last MoveRecord::check that has a result
  std::string refusal;                     // why that check refuses the switch; empty: the cluster may switch
  std::string abandoned;                   // why the last switch was given up
  // Format 10:
  MoveState evaluated;  // the findings hold only in this state
  std::vector<SourceFinding> findings;
  std::vector<EtcdMember> voters;  // as etcd has last shown them, because it may be stopped on the way back
  int64_t quota_bytes = 0;         // the smallest quota among etcd's members; 0: unknown
  int64_t evaluated_source = 0;    // DigestOfSource of the inspected source; 0: it was being replaced
  bool operator==(const MoveEvidence&) const = default;
};

// What one member has forwarded to the source since its last report. A report also shows that the member reaches the
// source.
struct MoveReport {
  std::vector<int64_t> puts;            // the revisions of the writes that put a key
  int64_t compared = 0, different = 0;  // reads that the member has repeated on its own store, and mismatches
  std::string different_key;
  std::vector<int64_t> leases;  // the IDs of the leases that were granted or renewed. Format 10
};

struct MoveRecord {
  MoveState state;
  uint32_t salt = 0;            // random and not 0, so that two clusters that follow one source never share a fence
  uint32_t returned_fence = 0;  // the fence of the last completed way back to etcd
  // A recovery from a lost quorum normally jumps to a higher revision, so that it does not reuse revisions that the
  // lost members may have handed out. While the store copies the source, it must keep the source's revisions. So the
  // jump is postponed: the switch skips this many revisions.
  int64_t owed_revisions = 0;
  // The number of the operator's last request to check whether the cluster may switch, and the time without direct
  // writes that this request demands.
  int64_t check = 0, quiet_seconds = 0;
  int64_t compared = 0, different = 0;  // the sums of all reports
  std::string different_key;            // the key of the last read that differed
  // Only with kine. A full copy lists kine's live keys without their history, so the store has no events up to
  // `copied_revision`, where the last such copy ended. The switch has taken over kine's writes up to
  // `switched_revision`.
  int64_t copied_revision = 0, switched_revision = 0;
  MoveSource source;
  MoveEvidence evidence;

  // etcd identifies an alarm by its type and a member ID. To give each fence an alarm of its own, Regent invents a
  // member ID from the salt and the fence's number. FenceId returns that ID, and IsFenceId recognizes this move's IDs.
  uint64_t FenceId(uint32_t fence) const { return uint64_t{salt} << 32 | fence; }
  bool IsFenceId(uint64_t member) const { return member == FenceId(static_cast<uint32_t>(member)); }
};

std::string EncodeMoveState(const MoveRecord& record);
std::string EncodeMoveSource(const MoveSource& source);
int64_t DigestOfSource(const MoveSource& source);  // a hash of the URLs and certificates; never 0
std::string EncodeMoveEvidence(const MoveEvidence& evidence);
std::string EncodeMoveReport(const MoveReport& report);

// Parses the `value` of one of the three rows into its part of `record`. False: the value is malformed.
bool ParseMoveRow(std::string_view row, std::string_view value, MoveRecord& record);
std::optional<MoveReport> ParseMoveReport(std::string_view bytes);  // nullopt: malformed

}  // namespace regent::storage
