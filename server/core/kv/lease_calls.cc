#include "server/core/kv/lease_calls.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "storage/cluster/move_rows.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

LeaseAnswer::Outcome OutcomeOf(const absl::Status& status) {
  if (status.ok()) return LeaseAnswer::Outcome::kDone;
  if (status == api::ErrTimeout()) return LeaseAnswer::Outcome::kTimeout;
  if (status == api::ErrStopped()) return LeaseAnswer::Outcome::kStopped;
  return LeaseAnswer::Outcome::kNotLeader;
}

}  // namespace

LeaseCalls::LeaseCalls(Replica& replica, Proposer& proposer)
    : replica_(replica),
      proposer_(proposer),
      keeper_(replica.seams.raft_loop, replica.seams.metrics,
              {.election_timeout = replica.options.election_timeout, .revokes_max = replica.options.lease_revokes_max},
              replica.options.mutants,
              [this, &proposer](raft::Term term, api::WriteRequest request, LeaseKeeper::Done done) {
                const uint64_t leads_in = PLANTED(replica_.options.mutants.expire_when_deposed) ? 0 : term.value;
                proposer.ProposeOwn(std::move(request), leads_in, std::move(done));
              }),
      questions_(replica.seams.raft_loop, replica.seams.transport, proposer.random().Next()) {}

void LeaseCalls::ReviewMove() {
  const std::shared_ptr<const storage::MoveRecord> move = replica_.seams.state_machine.move_record();
  const bool are_frozen = move != nullptr && !move->state.TakesWrites();
  if (are_frozen_.exchange(are_frozen) != are_frozen)
    replica_.seams.raft_loop.Post([this, are_frozen] { keeper_.SetFrozen(are_frozen); });
}

// The id is drawn on the raft loop, where the existing ids are known. (Another lease may be granted under the same id
// meanwhile. The chance is one in 2^63, and apply answers "lease already exists".)
void LeaseCalls::GrantWithNewId(api::LeaseGrantRequest grant, api::WriteName name, MonotonicTime deadline,
                                api::Done<api::WriteResult> done) {
  replica_.seams.raft_loop.Post([this, grant, name, deadline, done = std::move(done)]() mutable {
    if (replica_.stopping.load()) return done(api::ErrStopped());
    do {
      grant.id.value = static_cast<int64_t>(proposer_.random().Next() >> 1);
    } while (grant.id.value == 0 || keeper_.Exists(grant.id));
    replica_.driver.ProposeHere(proposer_.ForClient(grant, deadline, std::move(done), {.name = name}));
    replica_.driver.Turn();
  });
}

absl::Status LeaseCalls::AdmitGrant(api::LeaseGrantRequest& grant) const {
  grant.ttl = std::max(grant.ttl, replica_.options.lease_ttl_min());
  if (!are_too_many_.load() && replica_.options.client_memory->Admits(ClientMemory::Kind::kLeases))
    return absl::OkStatus();
  const std::string why = ClientMemory::RefusalText(ClientMemory::Kind::kLeases);
  LOG_EVERY_N(WARNING, 10'000) << why;
  return absl::ResourceExhaustedError(why + ". Every member holds all leases");
}

void LeaseCalls::Tick(uint64_t leases_max) {
  memory_.Set(keeper_.size() * ClientMemory::BytesOf(ClientMemory::Kind::kLeases));
  are_too_many_.store(keeper_.size() >= leases_max);
  keeper_.Tick(replica_.driver.leader() != 0);
  if (const std::optional<raft::Term> term = LedTerm()) {
    ReadLog(*term);
    // In a live move, the source may take renewals. In a held older format, the refused checkpoints would delay renewals.
    if (replica_.applier.command_format() >= storage::kLeaseCheckpointsFormat &&
        replica_.seams.state_machine.move_record() == nullptr)
      keeper_.MakeCheckpoints([this](api::LeaseId id) { return revocations_.MayRevoke(id); });
  }
  questions_.Tick();
  Repeat();
}

void LeaseCalls::OnLeaderChanged() {
  questions_.FailAll(api::ErrLeaderChanged());
  replica_.seams.raft_loop.Post([this] { Repeat(); });  // behind the failed questions
}

void LeaseCalls::Repeat() {
  for (Loop::Task& repeat : std::exchange(to_repeat_, {})) repeat();
}

void LeaseCalls::Stop() {
  for (api::Done<api::LeaseLeasesResult>& done : std::exchange(awaiting_list_, {})) done(api::ErrStopped());
  questions_.FailAll(api::ErrStopped());
  Repeat();
}

// ---- from clients --------------------------------------------------------------------------------------------------

template <typename Result>
void LeaseCalls::Persist(MonotonicTime deadline, Attempt<Result> attempt, api::Done<Result> done) {
  attempt(deadline, [this, deadline, attempt, done = std::move(done)](absl::StatusOr<Result> result) mutable {
    if (result.ok() || result.status() != api::ErrLeaderChanged()) return done(std::move(result));
    Loop& loop = replica_.seams.raft_loop;
    loop.Post([this, &loop, deadline, attempt = std::move(attempt), done = std::move(done)]() mutable {
      if (replica_.stopping.load()) return done(api::ErrStopped());
      if (deadline <= loop.Now()) return done(api::ErrTimeout());
      to_repeat_.emplace_back([this, deadline, attempt = std::move(attempt), done = std::move(done)]() mutable {
        Persist(deadline, std::move(attempt), std::move(done));
      });
    });
  });
}

void LeaseCalls::KeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) {
  Persist<api::LeaseKeepAliveResult>(
      Deadline(), [this, id](MonotonicTime deadline, auto tried) { TryKeepAlive(id, deadline, std::move(tried)); },
      std::move(done));
}

void LeaseCalls::TimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) {
  Persist<api::LeaseTimeToLiveResult>(
      Deadline(),
      [this, id, keys](MonotonicTime deadline, auto tried) { TryTimeToLive(id, keys, deadline, std::move(tried)); },
      std::move(done));
}

void LeaseCalls::TryKeepAlive(api::LeaseId id, MonotonicTime deadline, api::Done<api::LeaseKeepAliveResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (replica_.LeaderIsElsewhere()) return AskToKeepAlive(id, deadline, std::move(done));
  replica_.seams.raft_loop.Post(
      [this, id, deadline, done = std::move(done)]() mutable { Renew(id, deadline, std::move(done)); });
}

void LeaseCalls::Renew(api::LeaseId id, MonotonicTime deadline, api::Done<api::LeaseKeepAliveResult> done) {
  if (PLANTED(replica_.options.mutants.renew_behind_apply))
    return ConfirmRenewal(id, ReadGate::Until::kApplied, deadline, std::move(done));
  const std::optional<raft::Term> term = LedTerm();
  if (term.has_value()) ReadLog(*term);
  keeper_.Extend(id);
  const bool waits =
      term.has_value() && revocations_.MayRevoke(id) && !PLANTED(replica_.options.mutants.renew_past_revocation);
  ConfirmRenewal(id, waits ? ReadGate::Until::kApplied : ReadGate::Until::kLeaderIsConfirmed, deadline,
                 std::move(done));
}

// Without a leader, the gate waits for one. Another term has another log, so the renewal then starts again.
void LeaseCalls::ConfirmRenewal(api::LeaseId id, ReadGate::Until until, MonotonicTime deadline,
                                api::Done<api::LeaseKeepAliveResult> done) {
  auto answer = [this, id, until, deadline, term = LedTerm(), done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    if (replica_.stopping.load()) return done(api::ErrStopped());
    if (!term.has_value() || term != LedTerm()) return TryKeepAlive(id, deadline, std::move(done));
    if (until != ReadGate::Until::kApplied &&
        (!keeper_.Exists(id) || keeper_.is_frozen() || keeper_.MayMissCheckpoint(id)))
      return ConfirmRenewal(id, ReadGate::Until::kApplied, deadline, std::move(done));
    keeper_.Renew(id, *term, replica_.seams.state_machine.view()->revision(), std::move(done));
  };
  replica_.gate.WaitOnRaftLoop(deadline, until, std::move(answer));
}

std::optional<raft::Term> LeaseCalls::LedTerm() const {
  if (replica_.driver.role() != raft::Role::kLeader) return std::nullopt;
  return raft::Term{replica_.driver.term()};
}

void LeaseCalls::ReadLog(raft::Term led_term) {
  const RaftDriver& driver = replica_.driver;
  revocations_.Update({.term = led_term, .applied = replica_.applier.applied(), .last = {driver.last_index()}},
                      [&driver](raft::Index index) { return driver.EntryAt(index); });
}

void LeaseCalls::TryTimeToLive(api::LeaseId id, bool keys, MonotonicTime deadline,
                               api::Done<api::LeaseTimeToLiveResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (replica_.LeaderIsElsewhere()) return AskTimeToLive(id, keys, deadline, std::move(done));
  replica_.gate.Wait(deadline, [this, id, keys, deadline, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    if (replica_.LeaderIsElsewhere()) return AskTimeToLive(id, keys, deadline, std::move(done));
    replica_.seams.raft_loop.Post([this, id, keys, done = std::move(done)]() mutable {
      if (!keeper_.leading()) return done(api::ErrLeaderChanged());
      api::LeaseTimeToLiveResult result{.revision = replica_.seams.state_machine.view()->revision()};
      const std::optional<LeaseKeeper::Remaining> left = keeper_.TimeLeft(id);
      if (!left.has_value()) return done(std::move(result));
      result.ttl = left->ttl;
      result.granted_ttl = left->granted_ttl;
      if (!keys) return done(std::move(result));
      AddKeys(id, std::move(result), std::move(done));
    });
  });
}

void LeaseCalls::List(api::Done<api::LeaseLeasesResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  replica_.gate.Wait(Deadline(), [this, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    replica_.seams.raft_loop.Post([this, done = std::move(done)]() mutable {
      if (replica_.stopping.load()) return done(api::ErrStopped());
      awaiting_list_.push_back(std::move(done));
      ListForWaiting();
    });
  });
}

// A few lists of very many leases would hold up the heartbeats. So the raft loop only copies the deadlines, and does so
// once for all calls that have arrived while the last list was sorted and sent.
void LeaseCalls::ListForWaiting() {
  if (awaiting_list_.empty() || std::exchange(is_listing_, true)) return;
  replica_.seams.calls.Post([this, revision = replica_.seams.state_machine.view()->revision(),
                             expiries = keeper_.AllExpiries(), waiting = std::exchange(awaiting_list_, {})]() mutable {
    const api::LeaseLeasesResult result{.revision = revision, .leases = LeaseKeeper::ByExpiry(std::move(expiries))};
    for (api::Done<api::LeaseLeasesResult>& done : waiting) done(result);
    replica_.seams.raft_loop.Post([this] {
      is_listing_ = false;
      ListForWaiting();
    });
  });
}

void LeaseCalls::AddKeys(api::LeaseId id, api::LeaseTimeToLiveResult result,
                         api::Done<api::LeaseTimeToLiveResult> done) {
  replica_.seams.apply_loop.Post([this, id, result = std::move(result), done = std::move(done)]() mutable {
    const size_t bytes_max = replica_.options.response_memory->response_bytes_max();
    size_t bytes = 0;
    replica_.seams.state_machine.VisitLeaseKeys(id, [&](std::string_view key) {
      bytes += sizeof(std::string) + result.keys.emplace_back(key).size();
      return bytes <= bytes_max;
    });
    if (bytes > bytes_max) return done(api::ErrResponseTooLarge());
    done(std::move(result));
  });
}

// ---- questions to the leader ---------------------------------------------------------------------------------------

// `answered` runs on the raft loop. If no leader is known, it fails at once: waiting for a leader is ReadGate's task.
void LeaseCalls::AskLeader(LeaseQuestion::Kind kind, api::LeaseId lease, MonotonicTime deadline,
                           LeaderQuestions::Answered answered) {
  replica_.seams.raft_loop.Post([this, kind, lease, deadline, answered = std::move(answered)]() mutable {
    if (replica_.stopping.load()) return answered(api::ErrStopped());
    if (!replica_.LeaderIsElsewhere()) return answered(api::ErrLeaderChanged());
    questions_.Ask({replica_.driver.leader()}, kind, lease, deadline, std::move(answered));
  });
}

void LeaseCalls::AskToKeepAlive(api::LeaseId id, MonotonicTime deadline, api::Done<api::LeaseKeepAliveResult> done) {
  const api::Revision revision = replica_.seams.state_machine.view()->revision();
  AskLeader(
      LeaseQuestion::Kind::kRenew, id, deadline,
      [revision, done = std::move(done)](absl::StatusOr<LeaseAnswer> answer) mutable {
        if (!answer.ok()) return done(answer.status());
        done(api::LeaseKeepAliveResult{.revision = revision, .ttl = answer->ttl, .is_final = answer->granted_ttl > 0});
      });
}

// The leader knows the remaining time. The keys are read from this member's store, because together they may be too
// large for one note.
void LeaseCalls::AskTimeToLive(api::LeaseId id, bool keys, MonotonicTime deadline,
                               api::Done<api::LeaseTimeToLiveResult> done) {
  AskLeader(LeaseQuestion::Kind::kTimeToLive, id, deadline,
            [this, id, keys, deadline, done = std::move(done)](absl::StatusOr<LeaseAnswer> answer) mutable {
              if (!answer.ok()) return done(answer.status());
              api::LeaseTimeToLiveResult result{.revision = replica_.seams.state_machine.view()->revision(),
                                                .ttl = answer->ttl,
                                                .granted_ttl = answer->granted_ttl};
              if (!keys || answer->granted_ttl == 0) return done(std::move(result));
              replica_.gate.Wait(deadline, [this, id, result = std::move(result),
                                            done = std::move(done)](absl::Status status) mutable {
                if (!status.ok()) return done(std::move(status));
                AddKeys(id, std::move(result), std::move(done));
              });
            });
}

// ---- from other members --------------------------------------------------------------------------------------------

void LeaseCalls::OnNote(raft::NodeId from, PeerNote& note) {
  if (const auto* question = std::get_if<LeaseQuestion>(&note)) Answer(from, *question);
  if (auto* answer = std::get_if<LeaseAnswer>(&note)) questions_.OnAnswer(std::move(*answer));
}

// A member that does not lead says so. It never forwards the request.
void LeaseCalls::Answer(raft::NodeId from, const LeaseQuestion& question) {
  Transport& transport = replica_.seams.transport;
  LeaseAnswer answer{.number = question.number};
  if (replica_.driver.role() != raft::Role::kLeader) {
    answer.outcome = LeaseAnswer::Outcome::kNotLeader;
    transport.Tell(from, std::move(answer));
    return;
  }
  if (question.kind == LeaseQuestion::Kind::kRenew) {
    return TryKeepAlive(question.lease, Deadline(),
                        [&transport, from, answer](absl::StatusOr<api::LeaseKeepAliveResult> result) mutable {
                          answer.outcome = OutcomeOf(result.status());
                          if (result.ok()) answer.ttl = result->ttl;
                          if (result.ok() && result->is_final) answer.granted_ttl = result->ttl;
                          transport.Tell(from, std::move(answer));
                        });
  }
  TryTimeToLive(question.lease, /*keys=*/false, Deadline(),
                [&transport, from, answer](absl::StatusOr<api::LeaseTimeToLiveResult> result) mutable {
                  answer.outcome = OutcomeOf(result.status());
                  if (result.ok()) {
                    answer.ttl = result->ttl;
                    answer.granted_ttl = result->granted_ttl;
                  }
                  transport.Tell(from, std::move(answer));
                });
}

}  // namespace regent::server
