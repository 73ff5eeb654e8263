#include "server/core/replica/snapshot_exchange.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "glog/logging.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

SnapshotSeams SnapshotSeamsOf(const NodeSeams& seams) {
  return {.raft_loop = seams.raft_loop,
          .background = seams.background,
          .transport = seams.transport,
          .metrics = seams.metrics,
          .snapshots = seams.snapshots};
}

}  // namespace

SnapshotExchange::SnapshotExchange(Replica& replica, uint64_t seed,
                                   std::function<void(const std::vector<storage::LeaseInfo>&)> on_replaced,
                                   std::function<bool(raft::NodeId)> may_replace)
    : replica_(replica),
      on_replaced_(std::move(on_replaced)),
      sender_(SnapshotSeamsOf(replica.seams), replica.seams.state_machine, replica.options.snapshots, seed,
              {.applied = [this] { return replica_.applier.applied(); },
               .report = [this](raft::NodeId peer, raft::Term term, bool sent,
                                raft::Index index) { replica_.driver.SnapshotReported(peer, term, sent, index); },
               .hold_log = [this](std::optional<raft::Index> above) { Hold(0, above); },
               .may_replace = std::move(may_replace),
               .pace = [this](uint64_t bytes) { return replica_.driver.PaceCopy(bytes); }}),
      copies_(SnapshotSeamsOf(replica.seams), replica.seams.state_machine, replica.options.snapshots,
              seed ^ (uint64_t{1} << 63),
              {.applied = [this] { return replica_.applier.applied(); },
               .report = [](raft::NodeId, raft::Term, bool, raft::Index) {},
               .hold_log = [this](std::optional<raft::Index> above) { Hold(1, above); },
               .pace = [this](uint64_t bytes) { return replica_.driver.PaceCopy(bytes); }}),
      receiver_({replica.options.member_id}, SnapshotSeamsOf(replica.seams), replica.options.mutants,
                {.wanted = [this](raft::Index index) { return index.value > replica_.driver.commit(); },
                 .arrived = [this](raft::Message message) { OnArrived(std::move(message)); }}) {}

void SnapshotExchange::OnNote(raft::NodeId from, PeerNote& note) {
  // Any other member answers a CopyRequest of this one's last start. The core would take it for the leader.
  auto* const offer = std::get_if<SnapshotOffer>(&note);
  if (offer != nullptr && from.value == replica_.driver.leader()) receiver_.OnOffer(from, std::move(*offer));
  if (auto* piece = std::get_if<SnapshotPiece>(&note)) receiver_.OnPiece(from, std::move(*piece));
  for (SnapshotSender* sender : {&sender_, &copies_}) {
    if (const auto* fetch = std::get_if<SnapshotFetch>(&note)) sender->OnFetch(from, *fetch);
    if (const auto* end = std::get_if<SnapshotEnd>(&note)) sender->OnEnd(from, *end);
  }
}

// Without a leader, only the request tells this member that the entry is committed. A repeated one finds it applied.
void SnapshotExchange::OnCopyRequest(raft::NodeId from, const CopyRequest& request) {
  replica_.driver.LearnCommitted(request.base);
  replica_.driver.Turn();
  const bool reaches =
      replica_.applier.applied() >= request.base.index || PLANTED(replica_.options.mutants.copy_behind_log);
  if (reaches && !copies_.OfferAgain(from)) copies_.Request({.to = from, .term = {replica_.driver.term()}});
}

std::vector<CopyProgress> SnapshotExchange::Progress() const {
  std::vector<CopyProgress> all;
  if (const std::optional<CopyProgress> received = receiver_.Progress()) all.push_back(*received);
  for (const SnapshotSender* sender : {&sender_, &copies_}) {
    for (CopyProgress sent : sender->Progress({replica_.options.member_id})) {
      sent.is_repair = sender == &copies_;
      all.push_back(sent);
    }
  }
  return all;
}

void SnapshotExchange::Hold(size_t sender, std::optional<raft::Index> above) {
  held_above_[sender] = above;
  const auto& [first, second] = held_above_;
  replica_.log.Hold(first.has_value() && second.has_value() ? std::min(first, second) : std::max(first, second));
}

void SnapshotExchange::Tick() {
  sender_.Tick();
  copies_.Tick();
  receiver_.Tick();
  StepArrived();
}

// The core checks whether it still needs the snapshot. If so, it calls Install, perhaps before this function returns.
void SnapshotExchange::OnArrived(raft::Message message) {
  arrived_ = std::move(message);
  StepArrived();
}

// While a durable step is outstanding, the core would postpone the snapshot, and this function could not tell whether
// it will be installed. So wait for the step to end.
void SnapshotExchange::StepArrived() {
  if (!arrived_.has_value() || replica_.driver.step_outstanding()) return;
  raft::Message message = *std::exchange(arrived_, std::nullopt);
  const raft::Index index = std::get<raft::InstallSnapshot>(message.body).index;
  replica_.driver.Step(std::move(message));
  if (!installing_) receiver_.OnInstalled(replica_.driver.commit() >= index.value);
}

// Crash behaviour: the snapshot is complete and synced under its final name. If the process ends after the log has
// restarted behind the snapshot, the next start replaces the store.
void SnapshotExchange::Install(raft::StepId step, std::optional<raft::HardState> hard_state,
                               const raft::SnapshotToInstall& snapshot) {
  const NodeSeams& seams = replica_.seams;
  installing_ = true;
  seams.metrics.server_snapshot_apply_in_progress_total.Set(1);
  replica_.log.Reset(hard_state, snapshot.index, snapshot.term, [this, &seams, step, index = snapshot.index] {
    seams.apply_loop.Post([this, &seams, step, index] {
      absl::StatusOr<std::shared_ptr<storage::Engine>> engine = seams.snapshots->SwitchToReceived();
      if (!engine.ok()) {
        return replica_.options.on_fatal("the received snapshot cannot replace the store: " +
                                         engine.status().ToString());
      }
      replica_.applier.Replace(*std::move(engine));
      CHECK_EQ(replica_.applier.applied().value, index.value) << "the snapshot's index is not the one that was offered";
      RemoveReplacedLater();
      seams.raft_loop.Post([this, &seams, step, leases = seams.state_machine.Leases()] {
        installing_ = false;
        seams.metrics.server_snapshot_apply_in_progress_total.Set(0);
        on_replaced_(leases);
        replica_.driver.OnInstalled(step);
        receiver_.OnInstalled(true);
      });
    });
  });
}

// Reads that began earlier may keep the old store open for a while.
void SnapshotExchange::RemoveReplacedLater() {
  replica_.seams.apply_loop.PostAfter(std::chrono::seconds(10), [this] {
    if (!replica_.stopping.load() && !replica_.seams.snapshots->RemoveReplaced()) RemoveReplacedLater();
  });
}

}  // namespace regent::server
