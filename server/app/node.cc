// Construction, start, changes of the leader, and the end of a node.
#include "server/app/node.h"

#include <utility>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"

namespace regent::server {
namespace {

Fitness FitnessOf(const MemberReports::Judgement& member) {
  if (!member.able) return Fitness::kUnable;
  return member.step >= StepTimes::kSlowStep || member.ailment != Ailment::kNone ? Fitness::kSlowDisk : Fitness::kFit;
}

absl::Status StatusOf(const OwnProgress& progress) {
  if (const Ailment ailment = progress.ailment(); ailment != Ailment::kNone)
    return absl::UnavailableError(AilmentText(ailment));
  return progress.has_broken_link_to_leader() ? absl::UnavailableError("its link to the leader is broken")
                                              : absl::OkStatus();
}

CommandFormat::Cluster FactsForFormat(const Membership& membership) {
  const std::shared_ptr<const ClusterView> cluster = membership.directory.view();
  return {cluster->upgrade, cluster->terms, membership.spare_reports.ReadableByEach(cluster->spares),
          membership.TimeThatMakesRoom()};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Node>> Node::Open(NodeSeams seams, NodeOptions options,
                                                 const storage::RecoveredLog& recovered) {
  CHECK(options.on_fatal) << "NodeOptions::on_fatal must be set";
  CHECK_NE(options.member_id, 0u);
  REGENT_ASSIGN_OR_RETURN(NodeStart start, MakeNodeStart(seams, options, recovered));
  return std::unique_ptr<Node>(new Node(seams, std::move(options), std::move(start)));
}

Node::Node(NodeSeams seams, NodeOptions options, NodeStart start)
    : seams_(seams),
      options_(std::move(options)),
      proposer_(replica_, seams.seed),
      hub_(seams.watch_loop, seams.client_jobs, options_.watch, proposer_.random().Next(), seams.metrics,
           options_.mutants.watch),
      replica_(seams_, options_, std::move(start.core), start.shown, hub_, MakeEvents()),
      reads_(replica_),
      backups_(replica_, reads_),
      leases_(replica_, proposer_),
      compactor_(seams_.raft_loop, seams_.state_machine, options_.compaction,
                 {.leads = [this] { return leadership_.leads() && !leases_.are_frozen(); },
                  .compact =
                      [this](api::Revision at, auto done) {
                        proposer_.ProposeOwn(api::CompactionRequest{.revision = at}, 0, std::move(done));
                      }}),
      membership_(replica_, proposer_, leadership_, std::move(start.named),
                  {.on_changed = [this] { DecideLocal(); },
                   .problem = [this] { return scrub_.problem(); },
                   .copies = [this] { return snapshots_.Progress(); },
                   .witness = [this] { return witness_.Describe(); }}),
      arrival_(replica_, membership_.directory, [this] { OnReady(); }),
      space_alarm_(replica_, proposer_, membership_.directory, membership_.reports),
      space_keeper_(replica_, proposer_, membership_.directory, membership_.reports, leadership_),
      scrub_(replica_, seams.seed,
             {.can_leave = [this] { return membership_.CanLeaveForRepair(); },
              .sound_voter = [this] { return membership_.FindSoundVoter(); }}),
      comparison_(replica_, proposer_, reads_, membership_.directory, leadership_, membership_.history),
      zones_(replica_, proposer_, membership_.directory, leadership_),
      snapshots_(
          replica_, proposer_.random().Next(),
          [this](const std::vector<storage::LeaseInfo>& leases) { leases_.keeper().Replace(leases); },
          [this](raft::NodeId peer) { return membership_.history.MayOverwrite(peer); }),
      quorum_watch_(
          {options_.member_id}, options_.election_timeout, seams_.raft_loop, seams_.transport, replica_.driver,
          [this] { return membership_.directory.ForJoiners(); }, [this] { OnWaitingForQuorum(); }),
      format_({.id = {options_.member_id},
               .readable = options_.command_format_max,
               .version = options_.version,
               .rollback_period = options_.rollback_period},
              seams_.transport, replica_.driver, replica_.applier, options_.mutants,
              [this](api::WriteRequest command, auto done) {
                proposer_.ProposeOwn(std::move(command), replica_.driver.term(), std::move(done));
              }),
      witness_(replica_, membership_, ~seams.seed) {
  leadership_.Add({.start = [this](raft::Term term) { leases_.keeper().Lead(term); },
                   .stop = [this] { leases_.keeper().Follow(); }});
  leadership_.Add({.start = [this](raft::Term) { space_alarm_.Review(); }});
  leadership_.Add({.stop = [this] { snapshots_.StopSending(); }});
}

Node::~Node() = default;

Replica::Events Node::MakeEvents() {
  return {.on_alarms =
              [this] {
                space_alarm_.OnAlarms();
                membership_.directory.OnAlarms();
              },
          .on_members =
              [this] {
                membership_.directory.OnApplied();
                arrival_.Review();
                leases_.ReviewMove();
                ReviewFormat();
              },
          .on_room_changed = [this] { space_alarm_.OnRoomChanged(); },
          .on_leases = [this](const auto& changes) { leases_.keeper().OnChanges(changes); },
          .on_over_quota = [this](auto refused) { space_alarm_.Raise(std::move(refused)); },
          .on_not_applied = [this](auto proposals) { proposer_.ProposeAgain(std::move(proposals)); },
          .on_role = [this](const raft::RoleChange& change) { OnRole(change); },
          .on_configuration_appended =
              [this](const raft::Entry& entry) {
                replica_.gate.SetLocal(false);  // other members may now commit what this one has not applied
                membership_.directory.OnConfigurationAppended(entry);
              },
          .on_membership = [this](MembershipRequest request) { membership_.changes.Add(std::move(request)); },
          .on_snapshot_wanted = [this](const raft::SnapshotToSend& wanted) { snapshots_.Request(wanted); },
          .on_install = [this](raft::StepId step, std::optional<raft::HardState> hard_state,
                               const auto& snapshot) { snapshots_.Install(step, hard_state, snapshot); },
          .on_tick = [this] { OnTick(); },
          .fitness_of = [this](raft::NodeId id) { return FitnessOf(membership_.reports.Judge(id)); }};
}

// ---- start ---------------------------------------------------------------------------------------------------------

void Node::Start(Loop::Task ready) {
  on_ready_ = std::move(ready);
  hub_.Start(seams_.state_machine.view());
  leases_.keeper().Start(seams_.state_machine.Leases());
  space_alarm_.OnAlarms();
  membership_.directory.OnApplied();
  leases_.ReviewMove();
  arrival_.Start();
  replica_.log.WatchSpace();
  seams_.apply_loop.Post([this] {
    replica_.flusher.Start();
    replica_.defragmenter.Start();
    replica_.purger.Kick();  // resumes a purge that a restart interrupted
  });
  seams_.raft_loop.Post([this] {
    compactor_.Start();
    membership_.history.Start();
    replica_.driver.Start();
  });
}

void Node::OnTick() {
  leases_.Tick(membership_.reports.LeasesMax());
  witness_.Tick();
  membership_.Tick();
  space_alarm_.Review();
  space_keeper_.Tick();
  scrub_.Tick();
  comparison_.Tick();
  zones_.Tick();
  snapshots_.Tick();
  quorum_watch_.Tick();
  TickFormat();
  DecideLocal();  // the directory announces changes a moment before the applied index covers them
}

void Node::TickFormat() {
  format_.Tick(seams_.raft_loop.Now(), [this] { return FactsForFormat(membership_); });
}

// On the apply loop. The first requests of a new cluster wait for its format, and should not wait for a tick, too.
void Node::ReviewFormat() {
  const uint8_t format = replica_.applier.command_format();
  if (std::exchange(reviewed_format_, format) == format) return;
  seams_.raft_loop.Post([this] {
    replica_.driver.ProposeHeld();
    replica_.driver.Turn();
  });
}

bool Node::KeepsStandbys() const { return directory().view()->healing; }

absl::Status Node::CheckProgress() const { return StatusOf(membership_.progress); }

void Node::OnWaitingForQuorum() {
  replica_.driver.Settle();
  if (!ready() && options_.on_waiting_for_quorum) options_.on_waiting_for_quorum();
}

// ---- changes of the leader -----------------------------------------------------------------------------------------

void Node::OnRole(const raft::RoleChange& change) {
  replica_.gate.SetLocal(false);
  leases_.OnLeaderChanged();
  membership_.changes.FailAll(api::ErrLeaderChanged());
  if (change.role != raft::Role::kLeader) leadership_.End();
  if (change.leader == raft::kNobody) return;
  replica_.applier.WhenTermApplied(change.term, [this, change] { OnTermApplied(change); });
}

// On the apply loop. An entry of the leader's term is applied here, and with it everything committed in earlier terms.
void Node::OnTermApplied(raft::RoleChange change) {
  seams_.raft_loop.Post([this, change] {
    const RaftDriver& driver = replica_.driver;
    if (replica_.stopping.load() || change.role != raft::Role::kLeader) return;
    if (driver.term() != change.term.value || driver.role() != raft::Role::kLeader) return;
    leadership_.Begin(change.term);
    replica_.driver.Turn();  // tells the core what is applied
    TickFormat();
    // Lease renewals posted from now on find the keeper leading.
    DecideLocal();
    replica_.gate.Tick();
    leases_.Repeat();
  });
  arrival_.OnTermApplied(change.role);
}

// On the apply loop.
void Node::OnReady() {
  seams_.watch_loop.Post([this] { hub_.Serve(); });
  comparison_.BeforeServing([this] {
    const auto serve = [this] {
      if (on_ready_) on_ready_();
      on_ready_ = nullptr;
    };
    seams_.raft_loop.Post(
        [this, serve] { membership_.directory.Publish([this, serve] { seams_.apply_loop.Post(serve); }); });
  });
}

// Reads need no read index while this member is the whole cluster and has applied the configuration that says so.
void Node::DecideLocal() {
  const bool settled = replica_.driver.configuration_index() <= replica_.applier.applied();
  if (leadership_.leads() && !replica_.stopping.load()) {
    replica_.gate.SetLocal(replica_.driver.Alone() && settled);
  }
}

// ---- stop ----------------------------------------------------------------------------------------------------------

void Node::AwaitPermission(Loop::Task may_stop) {
  seams_.raft_loop.Post(
      [this, may_stop = std::move(may_stop)]() mutable { membership_.stop_permission.Await(std::move(may_stop)); });
}

// Stops in the direction of the data. New requests are refused first. Those in progress pass through the log, are
// applied and answered; the rest fail. Then the store is flushed, the watches end, and the log gets its final mark.
void Node::Stop(Loop::Task stopped) {
  if (replica_.stopping.exchange(true)) return;
  replica_.gate.SetLocal(false);
  replica_.gate.Close();
  reads_.Stop();
  replica_.driver.CloseIntake();
  // The apply loop may be blocked behind a flush that waits for disk space.
  seams_.raft_loop.PostAfter(options_.request_timeout(), [this] {
    if (const auto space = seams_.state_machine.space(); space != nullptr) space->Stop();
  });
  seams_.raft_loop.Post([this, stopped = std::move(stopped)]() mutable {
    membership_.reports.Send();  // the others must not give the leadership or a vote to this member now
    replica_.HandOver([this, stopped = std::move(stopped)]() mutable {
      replica_.Drain([this, stopped = std::move(stopped)]() mutable { StopRaft(std::move(stopped)); });
    });
  });
}

void Node::StopRaft(Loop::Task stopped) {
  compactor_.Stop();
  replica_.driver.StopWrites();
  leases_.Stop();
  membership_.changes.FailAll(api::ErrStopped());
  replica_.gate.FailAll(api::ErrStopped());
  replica_.applier.FailAll(api::ErrStopped());
  seams_.apply_loop.Post([this, stopped = std::move(stopped)]() mutable { StopApply(std::move(stopped)); });
}

void Node::StopApply(Loop::Task stopped) {
  replica_.purger.Stop(api::ErrStopped());
  replica_.hash_jobs.Stop();
  replica_.defragmenter.Stop();
  replica_.flusher.Stop();
  replica_.flusher.FlushNow();
  seams_.raft_loop.Post([this] { leases_.keeper().Stop(api::ErrStopped()); });
  seams_.watch_loop.Post([this, stopped = std::move(stopped)]() mutable {
    hub_.Finish(api::ErrStopped());
    replica_.log.Close(replica_.driver.final_index(), std::move(stopped));
  });
}

PeerStanding Node::StandingOf(raft::NodeId peer, uint8_t readable) const {
  const std::shared_ptr<const ClusterView> cluster = directory().view();
  return {
      cluster->WasRemoved(peer.value), cluster->ContinuedWithout(peer.value),        CheckPeerFormat(peer, readable),
      cluster->IsRetired(peer.value),  membership_.history.active() && !HasLeader(), cluster->IsSpare(peer.value)};
}

}  // namespace regent::server
