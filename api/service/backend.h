// The interface that the services need from a node. server/app/node.h implements it; the tests of the services use a small
// fake.
//
// Threads: every function may be called from any thread and returns immediately. It calls its `Done` exactly once,
// either on the calling thread before it returns or later on one of the node's loops. A `Done` must not block.
//
// Errors are those of api/contract/errors.h and go to the client unchanged. If a write may have taken effect, the error
// says that the outcome is unknown (request timed out, leader changed), never that the write failed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "api/contract/permissions.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "api/contract/types.h"
#include "api/service/call.h"

namespace regent::api {

template <typename T>
using Done = absl::AnyInvocable<void(absl::StatusOr<T>)>;
using StatusDone = absl::AnyInvocable<void(absl::Status)>;

enum class Freshness : uint8_t {
  kSerializable,  // everything that clients have seen on this member
  kLinearizable,  // everything that the cluster has acknowledged
};

using LeasesCheck = absl::AnyInvocable<absl::Status(KeysOfLease)>;

// The fields of a ResponseHeader. A response that knows its own revision overrides `revision`.
struct Header {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  Revision revision;
  uint64_t raft_term = 0;
};

struct LeaseKeepAliveResult {
  Revision revision;  // taken before the renewal
  int64_t ttl = 0;    // seconds; 0: the lease does not exist
  // The lease was renewed, and the leader knows that no live move has taken it away.
  bool is_final = false;
};

struct LeaseTimeToLiveResult {
  Revision revision;
  int64_t ttl = -1;  // seconds left, truncated; -1: the lease does not exist
  int64_t granted_ttl = 0;
  std::vector<std::string> keys;
};

struct LeaseLeasesResult {
  Revision revision;
  std::vector<LeaseId> leases;
};

struct StatusResult {
  Revision revision;
  int64_t db_size = 0;
  int64_t db_size_in_use = 0;
  int64_t db_size_quota = 0;
  uint64_t leader = 0;  // 0: none
  uint64_t raft_index = 0;
  uint64_t raft_applied_index = 0;
  uint64_t raft_term = 0;
  bool is_learner = false;
  std::vector<AlarmMember> alarms;
  bool is_downgraded = false;
  std::string version{};  // of the server that answers for this one; empty: kServerVersion
};

struct WatchCreate {
  int64_t watch_id = 0;  // 0: the stream picks an ID
  std::string key;       // never empty: the service replaces an empty key by "\0"
  std::string range_end;
  Revision start_revision;  // 0: from now
  bool progress_notify = false;
  bool prev_kv = false;
  bool fragment = false;
  bool no_put = false;
  bool no_delete = false;
  std::string refusal{};  // not empty: the caller may not watch these keys, and the watch is cancelled with this reason
};

// One WatchResponse before encoding. Each of `events` is an encoded element of WatchResponse.events (tag 11), shared by
// all watchers that receive the event. A message contains all events that were ready.
struct WatchMessage {
  int64_t watch_id = 0;
  Revision revision;  // 0: the header has no revision
  bool created = false;
  bool canceled = false;
  Revision compact_revision;
  std::string cancel_reason;
  bool fragment = false;  // the watch was created with `fragment`: the sink may split the message between events
  std::vector<SharedBytes> events;
};

// The client's side of a watch stream. Called on the watch loop, in order.
class WatchSink {
 public:
  virtual ~WatchSink() = default;
  virtual void Send(WatchMessage message) = 0;
  virtual size_t unsent_bytes() const = 0;   // above a limit, the hub stops sending until Drained
  virtual bool MustWait() { return false; }  // likewise while this is true; see Call::MustWait
  virtual void Finish(absl::Status status) = 0;
};

// The node's side of a watch stream. Its functions may be called from any thread and take effect in the order of the
// calls. The destructor cancels all watches of the stream.
class WatchStream {
 public:
  virtual ~WatchStream() = default;
  virtual void Create(WatchCreate request) = 0;
  virtual void Cancel(int64_t watch_id) = 0;
  virtual void RequestProgress() = 0;
  virtual void Drained() = 0;  // the sink's unsent_bytes() has decreased
};

// A range that is read slice by slice at one revision, by one thread at a time. It does not keep a snapshot of the
// store open: if a compaction removes its revision meanwhile, the next slice is ErrCompacted.
class SlicedRange {
 public:
  virtual ~SlicedRange() = default;

  struct Slice {
    // Only the last slice has `revision`, `more` and `count`, which describe the whole range. In the others they are 0.
    RangeResult result;
    bool last = false;
  };
  // Reads about `bytes_max` bytes of key-values, at least one key. Must not be called after the last slice or an error.
  virtual absl::StatusOr<Slice> Next(size_t bytes_max) = 0;
  // Next may wait for the disk, which the thread of a connection must not. So call Next only from a `task` that is passed
  // to this function, which runs it on a thread that may wait. The task may destroy this object.
  virtual void Schedule(absl::AnyInvocable<void()> task) { task(); }
};

// A part of a database snapshot (Maintenance.Snapshot).
struct SnapshotPiece {
  std::string bytes;
  uint64_t remaining_bytes = 0;  // of the database, behind this piece
  bool is_hash = false;          // the SHA-256 hash of the database: the last piece
};

// A database snapshot that is produced while it is sent. The destructor abandons it and frees its disk space, at the
// latest when the running Next has ended.
class SnapshotStream {
 public:
  virtual ~SnapshotStream() = default;
  // Produces the next piece, of about `bytes` bytes. The first one takes as long as reading the whole store. REQUIRES: the
  // previous call is done, without an error and without the hash. Errors: ErrStopped; ResourceExhausted if there are too
  // many snapshots or the disk has too little free space.
  virtual void Next(size_t bytes, Done<SnapshotPiece> done) = 0;
};

// What health checks ask.
class Health {
 public:
  virtual ~Health() = default;

  virtual bool HasLeader() const = 0;
  // Also true for an election timeout after the loss of a leader, so that a failover refuses no call that requires one.
  virtual bool ExpectsLeader() const { return HasLeader(); }
  // False if clients may already have seen a newer state than this member's, as after a restart. Serializable reads
  // then wait for a leader.
  virtual bool ShowsState() const { return true; }
  // Whether a learner may stay one for good, as a standby of a cluster that heals itself does. It then counts as ready.
  virtual bool KeepsStandbys() const { return false; }
  // An error, with its cause: clients wait for this node much longer than they should.
  virtual absl::Status CheckProgress() const { return absl::OkStatus(); }
  virtual bool IsDowngraded() const { return false; }  // see kDowngradeVersion

  // Users and roles as applied here, at least as new as the result of every earlier read. Never null.
  virtual std::shared_ptr<const AuthState> auth() const = 0;

  // Linearizable, unless the request is marked serializable.
  virtual void Range(RangeRequest request, MonotonicTime deadline, Done<RangeResult> done) = 0;

  virtual void Status(Done<StatusResult> done) = 0;
};

class Backend : public Health {
 public:
  // The header for a response sent now: IDs, term and current revision.
  virtual Header CurrentHeader() const = 0;

  virtual uint64_t applied_index() const = 0;
  // Waits as a read would.
  virtual void AwaitState(Freshness freshness, MonotonicTime deadline, StatusDone done) = 0;

  // Replicates a write through the log, where the caller's permissions are checked (permissions.h). The result holds the
  // alternative that belongs to the request's. The reads below check no permissions.
  virtual void ProposeAs(Identity caller, WriteRequest request, MonotonicTime deadline, Done<WriteResult> done) = 0;
  void Propose(WriteRequest request, MonotonicTime deadline, Done<WriteResult> done) {
    ProposeAs({}, std::move(request), deadline, std::move(done));
  }

  // Answers a request that failed validation with the error `why`. If the request does not fit the quota either, the
  // client gets ErrNoSpace instead, after the alarm is raised: etcd checks the quota before it validates.
  virtual void Reject(WriteRequest request, absl::Status why, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Like Range, but in slices. The request must ask for key order and have no revision filters. Next returns
  // ErrCompacted and ErrFutureRevision.
  virtual void OpenRange(RangeRequest request, MonotonicTime deadline, Done<std::unique_ptr<SlicedRange>> done) = 0;

  // Executes a transaction that contains only top-level ranges, or nothing: locally and at one revision. Needs a read
  // index unless every range is serializable.
  virtual void ReadTxn(TxnRequest request, MonotonicTime deadline, Done<TxnResult> done) = 0;

  // The same three for a client, whose call lives until `done` has run. A backend that asks another server stops when the client
  // has gone, and may let the transfer of a large response outlast `deadline`.
  virtual void RangeFor(const Call& /*client*/, RangeRequest&& request, MonotonicTime deadline,
                        Done<RangeResult>&& done) {
    Range(std::move(request), deadline, std::move(done));
  }
  virtual void OpenRangeFor(const Call& /*client*/, RangeRequest&& request, MonotonicTime deadline,
                            Done<std::unique_ptr<SlicedRange>>&& done) {
    OpenRange(std::move(request), deadline, std::move(done));
  }
  virtual void ReadTxnFor(const Call& /*client*/, TxnRequest&& request, MonotonicTime deadline,
                          Done<TxnResult>&& done) {
    ReadTxn(std::move(request), deadline, std::move(done));
  }

  virtual void LeaseKeepAlive(LeaseId id, Done<LeaseKeepAliveResult> done) = 0;
  virtual void LeaseTimeToLive(LeaseId id, bool keys, Done<LeaseTimeToLiveResult> done) = 0;
  virtual void LeaseLeases(Done<LeaseLeasesResult> done) = 0;
  // Runs `check` where it can read the keys of leases, as this member has them now. It waits for no write.
  virtual void CheckLeases(LeasesCheck check, StatusDone done) = 0;

  // The sink outlives the returned stream.
  virtual std::unique_ptr<WatchStream> OpenWatch(std::shared_ptr<WatchSink> sink) = 0;

  virtual void MemberList(bool linearizable, MonotonicTime deadline, Done<std::vector<Member>> done) = 0;
  virtual void Alarms(AlarmRequest get, Done<AlarmResult> done) = 0;
  // The digest of all changes that the log has made to this store, folded to 32 bits. Members that have applied the
  // same entries return the same value. It cannot be compared with etcd's, which hashes the pages of its database file.
  virtual void Hash(Done<HashResult> done) = 0;
  // The same hash of the key-values at a revision (0: the current one) that etcd computes. Reads this member's state,
  // without a read index.
  virtual void HashKv(int64_t revision, Done<HashKvResult> done) = 0;
  virtual void Defragment(Done<std::monostate> done) = 0;
  // This member's state in the format of etcd's database file, as of the first Next.
  virtual std::unique_ptr<SnapshotStream> OpenSnapshot() = 0;
  // Transfers the leadership to the voter `target`. Errors: ErrNotLeader, ErrBadLeaderTransferee.
  virtual void MoveLeader(uint64_t target, Done<std::monostate> done) = 0;
};

}  // namespace regent::api
