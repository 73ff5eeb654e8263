#include "server/node/lease_calls.h"

#include <optional>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "raft/planted_bug.h"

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
      keeper_(replica.seams.raft_loop, replica.seams.metrics,
              {.election_timeout = replica.options.election_timeout, .revokes_max = replica.options.lease_revokes_max},
              replica.options.mutants,
              [this, &proposer](raft::Term term, std::vector<api::LeaseId> ids, LeaseKeeper::Done done) {
                const uint64_t leads_in = PLANTED(replica_.options.mutants.expire_when_deposed) ? 0 : term.value;
                proposer.ProposeOwn(api::LeaseExpiryRequest{.ids = std::move(ids)}, leads_in, std::move(done));
              }),
      questions_(replica.seams.raft_loop, replica.seams.transport, proposer.random().Next()) {}

void LeaseCalls::Wait(ReadGate::Ready ready) {
  replica_.gate.Wait(replica_.Bounded(MonotonicTime::max()), std::move(ready));
}

// ---- from clients --------------------------------------------------------------------------------------------------

void LeaseCalls::KeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (replica_.LeaderIsElsewhere()) return AskToKeepAlive(id, std::move(done));
  Wait([this, id, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    if (replica_.LeaderIsElsewhere()) return AskToKeepAlive(id, std::move(done));
    const api::Revision revision = replica_.seams.state_machine.view()->revision();
    replica_.applier.BehindLeaseChanges([this, id, revision, done = std::move(done)]() mutable {
      if (replica_.stopping.load()) return done(api::ErrStopped());
      if (!keeper_.leading()) return done(api::ErrLeaderChanged());
      keeper_.Renew(id, revision, std::move(done));
    });
  });
}

void LeaseCalls::TimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) {
  if (replica_.stopping.load(std::memory_order_relaxed)) return done(api::ErrStopped());
  if (replica_.LeaderIsElsewhere()) return AskTimeToLive(id, keys, std::move(done));
  Wait([this, id, keys, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    if (replica_.LeaderIsElsewhere()) return AskTimeToLive(id, keys, std::move(done));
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
  Wait([this, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    replica_.seams.raft_loop.Post([this, done = std::move(done)]() mutable {
      const api::Revision revision = replica_.seams.state_machine.view()->revision();
      done(api::LeaseLeasesResult{.revision = revision, .leases = keeper_.ByExpiry()});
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
void LeaseCalls::AskLeader(LeaseQuestion::Kind kind, api::LeaseId lease, LeaderQuestions::Answered answered) {
  replica_.seams.raft_loop.Post([this, kind, lease, answered = std::move(answered)]() mutable {
    if (replica_.stopping.load()) return answered(api::ErrStopped());
    if (!replica_.LeaderIsElsewhere()) return answered(api::ErrLeaderChanged());
    questions_.Ask({replica_.driver.leader()}, kind, lease, replica_.Bounded(MonotonicTime::max()),
                   std::move(answered));
  });
}

void LeaseCalls::AskToKeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) {
  const api::Revision revision = replica_.seams.state_machine.view()->revision();
  AskLeader(LeaseQuestion::Kind::kRenew, id,
            [revision, done = std::move(done)](absl::StatusOr<LeaseAnswer> answer) mutable {
              if (!answer.ok()) return done(answer.status());
              done(api::LeaseKeepAliveResult{.revision = revision, .ttl = answer->ttl});
            });
}

// The leader knows the remaining time. The keys are read from this member's store, because together they may be too
// large for one note.
void LeaseCalls::AskTimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) {
  AskLeader(LeaseQuestion::Kind::kTimeToLive, id,
            [this, id, keys, done = std::move(done)](absl::StatusOr<LeaseAnswer> answer) mutable {
              if (!answer.ok()) return done(answer.status());
              api::LeaseTimeToLiveResult result{.revision = replica_.seams.state_machine.view()->revision(),
                                                .ttl = answer->ttl,
                                                .granted_ttl = answer->granted_ttl};
              if (!keys || answer->granted_ttl == 0) return done(std::move(result));
              Wait([this, id, result = std::move(result), done = std::move(done)](absl::Status status) mutable {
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
    return KeepAlive(question.lease,
                     [&transport, from, answer](absl::StatusOr<api::LeaseKeepAliveResult> result) mutable {
                       answer.outcome = OutcomeOf(result.status());
                       if (result.ok()) answer.ttl = result->ttl;
                       transport.Tell(from, std::move(answer));
                     });
  }
  const bool keys = question.kind == LeaseQuestion::Kind::kTimeToLiveAndKeys;
  TimeToLive(question.lease, keys,
             [&transport, from, answer](absl::StatusOr<api::LeaseTimeToLiveResult> result) mutable {
               answer.outcome = OutcomeOf(result.status());
               if (result.ok()) {
                 answer.ttl = result->ttl;
                 answer.granted_ttl = result->granted_ttl;
                 answer.keys = std::move(result->keys);
               }
               transport.Tell(from, std::move(answer));
             });
}

}  // namespace regent::server
