// Clients that write, read, compact and use leases, and the checks of the responses they receive:
//
//   * An acknowledged write was applied at the reported revision, and is never lost (see truth.h).
//   * A write that was reported as failed is never applied.
//   * Revisions are never reused and never decrease. The revision in a response is at least as high as in any response
//     before the call began, and higher if the call was a write. (Each client's order of calls is also their order in
//     real time.)
//   * A linearizable read returns the state at its revision, which is no older than any response before the read began.
//     A serializable read returns the state at some revision.
//   * A lease does not expire before its TTL has passed, by the machine's clock, since the last acknowledged renewal
//     began, unless a client revoked it. A renewal is not acknowledged if the lease was gone before. Every lease ends
//     eventually.
//   * A transaction whose chosen branch reads a compacted or future revision is refused as a whole.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "server/app/node.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/truth.h"

namespace regent::sim {

struct WorkloadCounters {
  uint64_t operations = 0, acknowledged = 0, failed = 0, unknown = 0;
  uint64_t puts = 0, deletes = 0, txns = 0, ranges = 0, serializable = 0, old_ranges = 0, read_txns = 0;
  uint64_t compactions = 0, physical = 0, grants = 0, revokes = 0, renewals = 0, renewals_of_gone = 0, expiries = 0;
  uint64_t txns_refused = 0, tombstones_compacted = 0;
};

struct WorkloadOptions {
  uint64_t operations = 0;
  MonotonicTime least{};  // continue beyond `operations` until this time
  double clock_rate = 1;  // of the machine
  std::string keys = "";  // a prefix for values, so that those of different workloads differ
  Duration thought_max = std::chrono::milliseconds(6);  // usual maximum wait before the next operation
  int64_t* answered = nullptr;                          // highest revision in any response; null: in own ones
};

class Workload {
 public:
  Workload(Scheduler& scheduler, Loop& loop, uint64_t seed, WorkloadOptions options, Truth& truth, Verdict& verdict,
           WorkloadCounters& counters);

  void Connect(server::Node& node);
  // The outcome of all calls in progress is now unknown.
  void Disconnect();

  // True if all operations have started, and were answered or lost.
  bool finished() const { return !wants_more() && in_flight_ == 0; }
  uint64_t begun() const { return begun_; }
  uint64_t left() const { return begun_ < options_.operations ? options_.operations - begun_ : 0; }
  // Starts no more operations.
  void Rest() { resting_ = true; }

  // Checks all leases that expired since the last call: none may have expired early.
  void CheckLeases();
  // REQUIRES: no lease has been renewed for longer than any TTL.
  void CheckLeasesGone();

 private:
  bool wants_more() const { return !resting_ && (begun_ < options_.operations || scheduler_.now() < options_.least); }
  struct LeaseView {  // what the clients know about a lease
    int64_t ttl = 0;
    MonotonicTime alive_since;  // start of the grant or of the last acknowledged renewal
    bool revoke_asked = false;
  };
  // The state of the client when a call began.
  struct Call {
    uint64_t epoch = 0;
    int64_t revision = 0;  // the highest one in any earlier response
    MonotonicTime begun;
  };

  void StartClients();
  void Next(uint64_t epoch);
  void Begin();
  void Put();
  void Delete();
  void Txn();
  void RefusedTxn();
  void Range();
  void ReadTxn();
  void Compact();
  void Grant();
  void Revoke();
  void Renew();

  // False: the response belongs to an earlier connection. Otherwise the client continues after a pause.
  bool Finish(const Call& call);
  // Counts the response; true if the call succeeded.
  bool Note(const absl::Status& status);
  void NoteRevision(const Call& call, api::Revision revision, bool made);
  bool OutcomeUnknown(const absl::Status& status) const;
  void CheckRange(const api::RangeRequest& request, const api::RangeResult& result);
  std::string RandomKey();
  std::string NewValue();
  std::optional<api::LeaseId> RandomLease();
  void CheckEnded(api::LeaseId id);

  Scheduler& scheduler_;
  Loop& loop_;
  std::mt19937_64 random_;
  const WorkloadOptions options_;
  Truth& truth_;
  Verdict& verdict_;
  WorkloadCounters& counters_;

  server::Node* node_ = nullptr;
  uint64_t epoch_ = 0;
  uint64_t begun_ = 0;
  uint64_t in_flight_ = 0;
  bool resting_ = false;
  uint64_t last_value_ = 0;
  int64_t own_answered_ = 1;
  int64_t& answered_revision_ = options_.answered != nullptr ? *options_.answered : own_answered_;
  std::map<api::LeaseId, LeaseView> leases_;
  std::vector<api::LeaseId> lease_ids_;  // the ids in leases_, for a random choice
  size_t ended_checked_ = 0;             // number of the truth's ended leases already checked
};

}  // namespace regent::sim
