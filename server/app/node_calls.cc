// What the services and the other members ask of a node. Reads, leases and members have classes of their own.
#include <algorithm>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "raft/configuration.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"
#include "server/app/node.h"
#include "server/core/kv/write_admission.h"
#include "server/healing/health/shared_sockets.h"
#include "storage/cluster/healing_records.h"
#include "storage/state/command_kind.h"
#include "storage/state/quota.h"

namespace regent::server {

using storage::kEmptyStoreBytes;

namespace {

void SetStoreGauges(const storage::View& view, Metrics& metrics) {
  metrics.mvcc_db_total_size_in_bytes.Set(static_cast<double>(kEmptyStoreBytes + view.logical_size()));
  metrics.mvcc_db_total_size_in_use_in_bytes.Set(static_cast<double>(kEmptyStoreBytes + view.logical_size_in_use()));
  metrics.debugging_mvcc_current_revision.Set(static_cast<double>(view.revision().value));
  metrics.debugging_mvcc_compact_revision.Set(
      view.compacted().value == 0 ? -1.0 : static_cast<double>(view.compacted().value));
  const absl::StatusOr<api::RangeResult> all =
      view.Range({.key = std::string(1, '\0'), .range_end = std::string(1, '\0'), .count_only = true});
  if (all.ok()) metrics.debugging_mvcc_keys_total.Set(static_cast<double>(all->count));
}

// A physical compaction is answered after its purge, on the apply loop.
api::Done<api::WriteResult> AfterPurge(Replica& replica, api::Revision revision, api::Done<api::WriteResult> done) {
  return [&replica, revision, done = std::move(done)](absl::StatusOr<api::WriteResult> result) mutable {
    if (!result.ok()) return done(std::move(result));
    replica.purger.AnswerWhenPurged(revision, *std::move(result), std::move(done));
  };
}

bool MayDiffer(const std::vector<api::AlarmMember>& alarms, uint64_t member) {
  return std::ranges::any_of(alarms, [member](const api::AlarmMember& alarm) {
    return alarm.alarm == api::AlarmType::kCorrupt && (alarm.member_id == member || alarm.member_id == kWholeCluster);
  });
}

}  // namespace

// ---- writes --------------------------------------------------------------------------------------------------------

void Node::ProposeAs(api::Identity caller, api::WriteRequest request, api::MonotonicTime deadline,
                     api::Done<api::WriteResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (const auto* compaction = std::get_if<api::CompactionRequest>(&request);
      compaction != nullptr && compaction->physical)
    done = AfterPurge(replica_, compaction->revision, std::move(done));
  switch (AdmitWrite(request, replica_, directory(), space_alarm_.disks_are_full())) {
    case WriteAdmission::kEventRefused:
      seams_.metrics.regent_events_refused_total.Increment();
      return done(api::ErrEventRefused());
    case WriteAdmission::kLogIsFull:
      return done(api::ErrNoSpace());
    case WriteAdmission::kNoSpace:
      return space_alarm_.Refuse(std::move(done));
    case WriteAdmission::kAdmitted:
      break;
  }
  deadline = replica_.Bounded(deadline);
  if (auto* grant = std::get_if<api::LeaseGrantRequest>(&request)) {
    if (absl::Status admitted = leases_.AdmitGrant(*grant); !admitted.ok()) return done(std::move(admitted));
    if (grant->id.value == 0) return leases_.GrantWithNewId(*grant, caller.name, deadline, std::move(done));
  } else if (auto* add = std::get_if<api::MemberAddRequest>(&request); add != nullptr && add->id == 0) {
    return ProposeMemberWithoutId(std::move(*add), deadline, std::move(done));
  }
  Submit(std::move(caller), std::move(request), deadline, std::move(done));
}

void Node::Submit(api::Identity caller, api::WriteRequest request, MonotonicTime deadline,
                  api::Done<api::WriteResult> done) {
  const api::WriteName name = caller.name;
  RaftDriver::Request made = proposer_.ForClient(std::move(request), deadline, std::move(done), std::move(caller));
  const size_t bytes = storage::BytesForLimit(made.command.size(), {options_.member_id, made.proposal.sequence},
                                              made.proposal.stamp.value_or(raft::Term()).value, name);
  if (bytes > options_.request_bytes_max) {
    const Duration took = seams_.raft_loop.Now() - made.proposal.begun;
    replica_.request_metrics.request.Observe(made.proposal.kind, false, took);
    return made.proposal.done(api::ErrRequestTooLarge());
  }
  if (const absl::Status status = replica_.driver.Propose(made); !status.ok()) {
    seams_.metrics.server_proposals_failed_total.Increment();
    made.proposal.done(status);
  }
}

// Steps 2 and 3 of server/core/replica/named_writes.h.
void Node::FindWrite(api::WriteName name, MonotonicTime deadline, api::Done<api::WriteResult> done) {
  auto find = [this, name, done = std::move(done)](const absl::StatusOr<api::WriteResult>& fenced) mutable {
    fenced.ok() ? replica_.applier.FindWrite(name, std::move(done)) : done(fenced.status());
  };
  if (PLANTED(options_.mutants.repeats_without_fence)) return find(api::WriteResult());
  Submit({}, api::SettingRequest{storage::kWriteFenceRecord, std::to_string(name.born + 1)}, replica_.Bounded(deadline),
         std::move(find));
}

void Node::Reject(api::WriteRequest request, absl::Status why, absl::AnyInvocable<void(absl::Status)> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (storage::FitsQuota(request, replica_.applier.logical_bytes(), directory().quota_bytes()))
    return done(std::move(why));
  space_alarm_.Refuse(
      [done = std::move(done)](const absl::StatusOr<api::WriteResult>& result) mutable { done(result.status()); });
}

void Node::ProposeMemberWithoutId(api::MemberAddRequest add, MonotonicTime deadline, api::Done<api::WriteResult> done) {
  seams_.raft_loop.Post([this, add = std::move(add), deadline, done = std::move(done)]() mutable {
    if (replica_.stopping.load()) return done(api::ErrStopped());
    do {
      add.id = proposer_.random().Next();
    } while (add.id == 0 ||
             directory().view()->WasRemoved(add.id));  // (MembershipChanges refuses an id that another member has)
    replica_.driver.ProposeHere(proposer_.ForClient(std::move(add), deadline, std::move(done)));
    replica_.driver.Turn();
  });
}

// ---- reads, leases, watches ----------------------------------------------------------------------------------------

void Node::AwaitState(api::Freshness freshness, api::MonotonicTime deadline, api::StatusDone done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (freshness == api::Freshness::kSerializable) return reads_.WaitSerializable(deadline, std::move(done));
  reads_.WaitLinearizable(deadline, std::move(done));
}

void Node::CheckLeases(api::LeasesCheck check, api::StatusDone done) {
  reads_.CheckLeases(std::move(check), std::move(done));
}

void Node::Range(api::RangeRequest request, api::MonotonicTime deadline, api::Done<api::RangeResult> done) {
  reads_.Range(std::move(request), deadline, std::move(done));
}
void Node::OpenRange(api::RangeRequest request, api::MonotonicTime deadline,
                     api::Done<std::unique_ptr<api::SlicedRange>> done) {
  reads_.OpenRange(std::move(request), deadline, std::move(done));
}
void Node::ReadTxn(api::TxnRequest request, api::MonotonicTime deadline, api::Done<api::TxnResult> done) {
  reads_.Txn(std::move(request), deadline, std::move(done));
}
void Node::LeaseKeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) {
  leases_.KeepAlive(id, std::move(done));
}
void Node::LeaseTimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) {
  leases_.TimeToLive(id, keys, std::move(done));
}
void Node::LeaseLeases(api::Done<api::LeaseLeasesResult> done) { leases_.List(std::move(done)); }

std::unique_ptr<api::WatchStream> Node::OpenWatch(std::shared_ptr<api::WatchSink> sink) {
  return hub_.OpenStream(std::move(sink));
}

// ---- the cluster ---------------------------------------------------------------------------------------------------

void Node::MemberList(bool linearizable, api::MonotonicTime deadline, api::Done<std::vector<api::Member>> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  auto list = [this, linearizable, deadline, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    CheckSharedSockets(replica_, membership_.reports, directory().view()->members, linearizable, deadline,
                       std::move(done));
  };
  if (!linearizable || PLANTED(options_.mutants.member_list_local))
    return reads_.WaitSerializable(deadline, std::move(list));
  reads_.WaitLinearizable(deadline, std::move(list));
}

void Node::MoveLeader(uint64_t target, api::Done<std::monostate> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (replica_.driver.leader() != options_.member_id) return done(api::ErrNotLeader());
  if (target == options_.member_id) return done(std::monostate{});
  seams_.raft_loop.Post([this, target, done = std::move(done)]() mutable {
    auto moved = [done = std::move(done)](absl::Status status) mutable {
      if (!status.ok()) return done(std::move(status));
      done(std::monostate{});
    };
    replica_.driver.TransferLeadership({target}, replica_.Bounded(MonotonicTime::max()), std::move(moved));
  });
}

void Node::Step(raft::Message message) {
  seams_.raft_loop.Post([this, message = std::move(message)]() mutable {
    // Until its log is applied, a recovered member does not refuse the ones that it gave up. Its later term would disturb them.
    if (!ready() && VotesAlone() && membership_.history.active() && message.term.value < replica_.driver.term() &&
        !raft::IsMember(replica_.driver.configuration(), message.from)) {
      return;
    }
    if (!membership_.history.Admits(message)) return;
    witness_.OnMessage(message);
    membership_.OnMessage(message.from);
    replica_.driver.Step(std::move(message));
  });
}

void Node::PeerGone(raft::NodeId peer) {
  seams_.raft_loop.Post([this, peer] { replica_.driver.PeerGone(peer); });
}

void Node::OnNote(raft::NodeId from, PeerNote note) {
  seams_.raft_loop.Post([this, from, note = std::move(note)]() mutable {
    if (auto* writes = std::get_if<ForwardedWrites>(&note)) replica_.driver.OnForwarded(from, std::move(*writes));
    if (const auto* refused = std::get_if<WriteRefused>(&note)) replica_.driver.OnRefused(*refused);
    if (const auto* report = std::get_if<MemberReport>(&note)) {
      replica_.driver.OnReport(from);
      membership_.OnReport(from, *report);
      space_alarm_.Review();
    }
    if (const auto* request = std::get_if<StopRequest>(&note)) membership_.stop_permission.OnRequest(from, *request);
    if (const auto* answer = std::get_if<StopAnswer>(&note)) membership_.stop_permission.OnAnswer(*answer);
    if (const auto* request = std::get_if<CopyRequest>(&note)) OnCopyRequest(from, *request);
    if (const auto* end = std::get_if<SnapshotEnd>(&note); end != nullptr && !end->installed) scrub_.Hurry();
    if (std::holds_alternative<OfferToLead>(note)) membership_.OnOffer(from);
    witness_.OnNote(from, note);
    comparison_.OnNote(from, note);
    leases_.OnNote(from, note);
    snapshots_.OnNote(from, note);
  });
}

void Node::OnCopyRequest(raft::NodeId from, const CopyRequest& request) {
  membership_.reports.OnWaiting(from, request.problem);
  const bool may_differ = MayDiffer(directory().view()->alarms, options_.member_id);
  if (!may_differ && scrub_.problem().empty() && !replica_.stopping.load()) snapshots_.OnCopyRequest(from, request);
}

void Node::OnLeftBehind(raft::NodeId by, raft::LogEnd continued_from) {
  seams_.raft_loop.Post(
      [this, by, continued_from] { membership_.left_behind.OnRefused({.by = by, .continued_from = continued_from}); });
}

bool Node::VotesAlone() const { return raft::IsSoleVoter(replica_.driver.configuration(), {options_.member_id}); }

void Node::OnRemoved() {
  seams_.raft_loop.Post([this] { membership_.OnRemoved(); });
}

// ---- facts about this member ---------------------------------------------------------------------------------------

api::Header Node::CurrentHeader() const {
  return {.cluster_id = options_.cluster_id,
          .member_id = options_.member_id,
          .revision = seams_.state_machine.view()->revision(),
          .raft_term = replica_.driver.term()};
}

// Not on the apply loop: the probes need it, also while the store hangs.
void Node::Status(api::Done<api::StatusResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  const RaftDriver& driver = replica_.driver;
  const uint64_t applied = replica_.applier.applied().value;
  const std::shared_ptr<const storage::View> view = seams_.state_machine.view();
  // Without a leader, report the end of the log. It tells the operator which of the remaining members has the most
  // data, and a restarted member does not know what is committed.
  const uint64_t known = driver.leader() == 0 ? driver.last_index() : driver.commit();
  done(api::StatusResult{.revision = view->revision(),
                         .db_size = kEmptyStoreBytes + view->logical_size(),
                         .db_size_in_use = kEmptyStoreBytes + view->logical_size_in_use(),
                         .db_size_quota = directory().quota_bytes(),
                         .leader = driver.leader(),
                         .raft_index = std::max(known, applied),
                         .raft_applied_index = applied,
                         .raft_term = driver.term(),
                         .is_learner = membership_.directory.is_learner(),
                         .alarms = directory().view()->alarms,
                         .is_downgraded = IsDowngraded()});
}

void Node::Alarms(api::AlarmRequest get, api::Done<api::AlarmResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  reads_.WaitLinearizable(MonotonicTime::max(), [this, get, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    seams_.apply_loop.Post([this, get, done = std::move(done)]() mutable {
      api::AlarmResult result{.revision = seams_.state_machine.view()->revision(), .alarms = {}};
      for (const api::AlarmMember& alarm : seams_.state_machine.Alarms()) {
        // As in etcd, the request's member id is ignored.
        if (get.alarm == api::AlarmType::kNone || get.alarm == alarm.alarm) result.alarms.push_back(alarm);
      }
      done(std::move(result));
    });
  });
}

void Node::Defragment(api::Done<std::monostate> done) {
  seams_.apply_loop.Post([this, done = std::move(done)]() mutable { replica_.defragmenter.Request(std::move(done)); });
}

void Node::Hash(api::Done<api::HashResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  reads_.WaitSerializable(MonotonicTime::max(), [this, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    seams_.apply_loop.Post([this, done = std::move(done)]() mutable {
      const uint64_t digest = seams_.state_machine.digest();
      done(api::HashResult{.revision = seams_.state_machine.view()->revision(),
                           .hash = static_cast<uint32_t>(digest ^ digest >> 32)});
    });
  });
}

void Node::HashKv(int64_t revision, api::Done<api::HashKvResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  reads_.WaitSerializable(MonotonicTime::max(), [this, revision, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    seams_.apply_loop.Post(
        [this, revision, done = std::move(done)]() mutable { replica_.hash_jobs.Add(revision, std::move(done)); });
  });
}

void Node::RefreshMetrics() {
  SetStoreGauges(*seams_.state_machine.view(), seams_.metrics);
  seams_.metrics.debugging_auth_revision.Set(static_cast<double>(auth()->revision));
}

}  // namespace regent::server
