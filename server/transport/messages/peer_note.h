// Messages between members beside the Raft protocol, mostly for clients whose request needs the leader. A note may be
// lost like any message, but the same note is never sent twice.
//
// The member that received a write sends its command to the leader, and waits for the entry to arrive through its own log.
// The leader replies only if it certainly did not propose the command (WriteRefused). proposals.h says when the write is
// sent again, as another command.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/types.h"
#include "server/transport/messages/ailment.h"
#include "server/transport/messages/capacity.h"
#include "server/transport/messages/copy_progress.h"
#include "storage/cluster/healing_records.h"
#include "storage/state/snapshot.h"

namespace regent::server {

// To the leader: commands with the sender's request ids, to be proposed in this order.
struct ForwardedWrites {
  std::vector<std::string> commands;
  bool operator==(const ForwardedWrites&) const = default;
};

// Reply: the command with this sequence was not proposed. `why` is never OK.
struct WriteRefused {
  uint64_t sequence = 0;
  absl::Status why;
  bool operator==(const WriteRefused&) const = default;
};

// To the leader: a request for what it alone knows about a lease. The sender reads the keys from its own store.
struct LeaseQuestion {
  enum class Kind : uint8_t { kRenew = 0, kTimeToLive = 1 };
  uint64_t number = 0;  // never used before by this sender
  Kind kind = Kind::kRenew;
  api::LeaseId lease;
  bool operator==(const LeaseQuestion&) const = default;
};

// Reply. The TTLs say whether the lease exists, as in the results of backend.h.
struct LeaseAnswer {
  enum class Outcome : uint8_t { kDone = 0, kNotLeader = 1, kTimeout = 2, kStopped = 3 };
  uint64_t number = 0;
  Outcome outcome = Outcome::kDone;
  int64_t ttl = 0;
  int64_t granted_ttl = 0;  // for a renewal: `ttl` if LeaseKeepAliveResult::is_final, otherwise 0
  bool operator==(const LeaseAnswer&) const = default;
};

// From the leader to a member that needs entries which are no longer in the leader's log: a snapshot to fetch. The
// receiver sets the pace and requests lost pieces again.
struct SnapshotOffer {
  uint64_t number = 0;  // unique among all offers of this leader
  raft::Term term;      // of the leader
  storage::SnapshotFacts facts;
  std::vector<storage::SnapshotFile> files;
  bool operator==(const SnapshotOffer&) const = default;
};

// Reply: requests the next piece.
struct SnapshotFetch {
  uint64_t number = 0;
  uint64_t file = 0;  // its index in the offer
  uint64_t offset = 0;
  bool operator==(const SnapshotFetch&) const = default;
};

// Reply: the bytes from that offset on. They use a connection of their own, so that no other message waits behind them.
struct SnapshotPiece {
  uint64_t number = 0;
  uint64_t file = 0;
  uint64_t offset = 0;
  std::string bytes;  // never empty
  bool operator==(const SnapshotPiece&) const = default;
};

// Reply: the transfer is over, because the snapshot is installed or was given up.
struct SnapshotEnd {
  uint64_t number = 0;
  bool installed = false;
  bool operator==(const SnapshotEnd&) const = default;
};

// The part of a report that reveals gray failures (server/healing/health/progress_rules.h).
struct ReportProgress {
  Ailment ailment = Ailment::kNone;
  std::chrono::microseconds store_wait{0};   // server/healing/health/store_waits.h
  std::chrono::seconds uptime{0};            // tells a restart from a connection that broke
  uint64_t leases_max = UINT64_MAX;          // for which it has memory
  std::vector<raft::NodeId> unreached = {};  // its connections to them keep breaking, or it has had none for 3 E
  std::string padding = {};                  // tests whether the link carries large packets
  bool operator==(const ReportProgress&) const = default;
};

// The part of a report that a member sends while it has a witness (server/healing/witness/witness.h).
struct ReportWitness {
  uint32_t id = 0;                          // of the witness whose setting it has flushed
  bool has_checked_in = false;              // at its last attempt
  std::vector<raft::NodeId> partners = {};  // with which it could race
  uint64_t spent_pact = 0;                  // the last one for which it may have bid
  bool has_lost = false;                    // its present pact
  bool is_leaving = false;                  // it waits for permission to stop, or has it
  bool holds_up_clients = false;            // server/healing/health/own_progress.h
  std::string problem = {};                 // with the bucket; empty: none
  bool operator==(const ReportWitness&) const = default;
};

// The part of a report that is not about the sender's progress in Raft.
struct ReportDetails {
  // For server/healing/history/history_guard.h:
  raft::LogEnd applied;          // the newest entry that any process of the sender has applied
  raft::Index receiver_applied;  // the same of the receiver, as far as the sender knows
  bool receiver_conflicts =
      false;              // the sender leads, and the cluster has recorded that it lost the receiver's entries
  bool outdated = false;  // the sender's disk went back in time

  std::vector<raft::NodeId> silent;  // the members from which it gets no reports, or whose connection keeps breaking
  int64_t quota_bytes = 0;           // 0 or less: none
  uint64_t data_bytes = 0;           // of the store's files
  uint64_t free_bytes = 0;           // on their disk; 0: unknown
  uint64_t repairs = 0;              // in a row, the last one within a day
  std::string version;
  std::string problem;  // damage that it has found; empty: none
  Capacity capacity = {};
  bool may_be_spare = false;
  std::vector<CopyProgress> copies = {};  // the transfers that it sends or receives
  ReportProgress progress = {};
  std::optional<ReportWitness> witness = std::nullopt;
  std::optional<storage::TermFingerprint> fingerprint = std::nullopt;  // the newest one in its store
  bool receiver_differs = false;  // the sender has found that their histories conflict. Only with a fingerprint
  bool operator==(const ReportDetails&) const = default;
};
inline constexpr size_t kProblemBytesMax = 500;

// To every other member, at regular intervals: the state of the sender (server/healing/health/member_reports.h).
struct MemberReport {
  raft::NodeId leader;     // that the sender follows; kNobody: none
  raft::Term last_term;    // of the last entry that is durable in its log
  raft::Index last_index;  // of that entry
  raft::Index applied;
  std::chrono::microseconds step{0};  // median time to make a write durable; 0: it has written nothing lately
  bool has_space = true;              // on its disk
  bool stopping = false;              // it is about to stop
  ReportDetails details = {};
  bool operator==(const MemberReport&) const = default;
};

// To the leader: the sender wants to stop (server/healing/health/stop_permission.h).
struct StopRequest {
  uint64_t number = 0;  // differs after each start of the sender
  bool operator==(const StopRequest&) const = default;
};

// Reply. Without permission, the sender asks again.
struct StopAnswer {
  uint64_t number = 0;
  bool yes = false;
  bool operator==(const StopAnswer&) const = default;
};

// To any member: a request for the hash of its data (server/healing/repair/data_comparison.h).
struct HashQuestion {
  uint64_t number = 0;    // never used before by this sender
  int64_t revision = 0;   // to hash
  int64_t compacted = 0;  // the compacted revision that the member must have applied
  bool operator==(const HashQuestion&) const = default;
};

// Reply.
struct HashAnswer {
  // kBehind: the member has not applied the revision or the compaction yet. kFailed: it cannot hash the revision, for
  // example because it is compacted. A member that has caught up and still lacks them answers kDone with kLackingHash and the
  // question's compaction, so it differs from all members that have them.
  static constexpr uint32_t kLackingHash = 0;
  enum class Outcome : uint8_t { kDone = 0, kBehind = 1, kFailed = 2 };
  uint64_t number = 0;
  Outcome outcome = Outcome::kDone;
  uint32_t hash = 0;      // as HashKV
  int64_t compacted = 0;  // the compacted revision that the hash depends on
  int64_t revision = 0;   // the member's current revision
  bool operator==(const HashAnswer&) const = default;
};

// To any member, from a process whose store is damaged (store_copy.h). The reply is an offer.
struct CopyRequest {
  raft::LogEnd base;  // the sender's log begins after this entry, which is committed
  std::string problem;
  bool operator==(const CopyRequest&) const = default;
};

// To a leader that cannot use the archive's bucket or reach another voter, from a voter that can.
struct OfferToLead {
  bool operator==(const OfferToLead&) const = default;
};

// To any member: one request to a bucket (server/healing/witness/bucket_trial.h).
struct BucketProbe {
  enum class Kind : uint8_t { kGet = 0, kPut = 1, kDelete = 2 };
  uint64_t number = 0;  // random
  Kind kind = Kind::kGet;
  std::string access;  // as in storage::WitnessRecord
  uint64_t object = 0;
  std::string bytes;
  bool operator==(const BucketProbe&) const = default;
};

// Reply.
struct ProbeAnswer {
  uint64_t number = 0;
  bool has_failed = false;
  std::string text;  // the cause of the failure, or the object; empty if it is absent
  bool operator==(const ProbeAnswer&) const = default;
};

using PeerNote = std::variant<ForwardedWrites, WriteRefused, LeaseQuestion, LeaseAnswer, SnapshotOffer, SnapshotFetch,
                              SnapshotPiece, SnapshotEnd, MemberReport, StopRequest, StopAnswer, HashQuestion,
                              HashAnswer, CopyRequest, OfferToLead, BucketProbe, ProbeAnswer>;

}  // namespace regent::server
