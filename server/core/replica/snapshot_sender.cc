#include "server/core/replica/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr size_t kTransfersMax = 2;  // at the same time
constexpr Duration kAnswerTimeout = std::chrono::seconds(10);
constexpr Duration kRetryAfter = std::chrono::seconds(1);
constexpr Duration kBetweenAttempts = std::chrono::seconds(5);  // from the begin of a failed transfer to the next one

absl::Status Remove(SnapshotStorage& snapshots, uint64_t number) {
  return storage::RemoveFolder(snapshots.files(), snapshots.OutgoingFolder(number));
}

}  // namespace

SnapshotSender::SnapshotSender(const SnapshotSeams& seams, storage::StateMachine& state_machine,
                               SnapshotOptions options, uint64_t first_number, Events events)
    : seams_(seams),
      state_machine_(state_machine),
      options_(options),
      events_(std::move(events)),
      last_number_(first_number) {}

void SnapshotSender::Request(const raft::SnapshotToSend& wanted) {
  if (transfers_.contains(wanted.to)) Drop(wanted.to, Outcome::kInterrupted);
  std::erase_if(waiting_, [&](const raft::SnapshotToSend& waiting) { return waiting.to == wanted.to; });
  waiting_.push_back(wanted);
  BeginNext();
}

// A disconnected member keeps its place in the queue, but the others do not wait for it. A snapshot that is never
// fetched would be created again and again.
void SnapshotSender::BeginNext() {
  if (seams_.snapshots == nullptr) return;
  for (size_t next = 0; next < waiting_.size() && transfers_.size() < kTransfersMax;) {
    const raft::SnapshotToSend wanted = waiting_[next];
    const auto pause = pauses_.find(wanted.to);
    const bool paused = pause != pauses_.end() && seams_.raft_loop.Now() < pause->second;
    if (!paused && seams_.transport.ConnectedSince(wanted.to).has_value() && events_.may_replace(wanted.to)) {
      waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(next));
      Begin(wanted);
    } else {
      ++next;
    }
  }
}

void SnapshotSender::Begin(const raft::SnapshotToSend& wanted) {
  seams_.metrics.network_snapshot_send_inflights_total.With({Hexadecimal(wanted.to.value)}).Add(1);
  if (auto interrupted = interrupted_.extract(wanted.to); !interrupted.empty()) {
    Transfer& transfer = transfers_.insert(std::move(interrupted)).position->second;
    transfer.term = wanted.term;
    transfer.begun = seams_.raft_loop.Now();
    return Offer(wanted.to, transfer);
  }
  const uint64_t number = ++last_number_;
  transfers_[wanted.to] = {.number = number,
                           .term = wanted.term,
                           .applied = events_.applied(),
                           .pace = PiecePace(options_.piece_bytes),
                           .begun = seams_.raft_loop.Now()};
  UpdateHold();
  seams_.background.Post([this, peer = wanted.to, number] {
    seams_.raft_loop.Post(
        [this, peer, number, made = Make(number)]() mutable { OnMade(peer, number, std::move(made)); });
  });
}

// On the background pool.
absl::StatusOr<SnapshotSender::Made> SnapshotSender::Make(uint64_t number) const {
  const std::string folder = seams_.snapshots->OutgoingFolder(number);
  Made made;
  REGENT_ASSIGN_OR_RETURN(made.facts, state_machine_.Checkpoint(folder));
  REGENT_ASSIGN_OR_RETURN(made.files, storage::ListSnapshotFiles(seams_.snapshots->files(), folder));
  return made;
}

SnapshotSender::Transfer* SnapshotSender::Find(raft::NodeId peer, uint64_t number) {
  const auto found = transfers_.find(peer);
  return found != transfers_.end() && found->second.number == number ? &found->second : nullptr;
}

void SnapshotSender::OnMade(raft::NodeId peer, uint64_t number, absl::StatusOr<Made> made) {
  Transfer* transfer = Find(peer, number);
  if (transfer == nullptr) {  // given up meanwhile
    seams_.background.Post([this, number] { (void)Remove(*seams_.snapshots, number); });
    return;
  }
  if (!made.ok()) {
    LOG(WARNING) << "failed to create a snapshot for a member that is behind"
                 << Field("member", Hexadecimal(peer.value)) << Field("error", std::string(made.status().message()));
    transfer->deadline = seams_.raft_loop.Now() + kRetryAfter;  // then the core requests it again
    seams_.background.Post([this, number] { (void)Remove(*seams_.snapshots, number); });
    return;
  }
  transfer->facts = made->facts;
  transfer->files = std::move(made->files);
  transfer->meter = CopyMeter(transfer->files);
  LOG(INFO) << "offering a snapshot to a member that is behind" << Field("member", Hexadecimal(peer.value))
            << Field("index", transfer->facts.index.value) << Field("files", transfer->files.size());
  Offer(peer, *transfer);
}

void SnapshotSender::Offer(raft::NodeId peer, Transfer& transfer) {
  transfer.reading = false;  // the job may have ended while the transfer was interrupted
  transfer.deadline = seams_.raft_loop.Now() + kAnswerTimeout;
  seams_.transport.Tell(
      peer, SnapshotOffer{
                .number = transfer.number, .term = transfer.term, .facts = transfer.facts, .files = transfer.files});
}

bool SnapshotSender::OfferAgain(raft::NodeId peer) {
  const auto found = transfers_.find(peer);
  if (found == transfers_.end()) return false;
  if (!found->second.files.empty()) Offer(peer, found->second);
  return true;
}

// One piece at a time: requests that arrive meanwhile are dropped, and the member repeats them.
void SnapshotSender::OnFetch(raft::NodeId from, const SnapshotFetch& fetch) {
  const auto interrupted = interrupted_.find(from);
  if (interrupted != interrupted_.end() && interrupted->second.number == fetch.number &&
      std::ranges::count(waiting_, from, &raft::SnapshotToSend::to) == 0) {
    Request({.to = from, .term = interrupted->second.term});
  }
  Transfer* transfer = Find(from, fetch.number);
  if (transfer == nullptr || transfer->reading || fetch.file >= transfer->files.size()) return;
  const storage::SnapshotFile& file = transfer->files[fetch.file];
  if (fetch.offset >= file.bytes) return;
  // A peer that keeps requesting the same piece is stuck; let its deadline expire.
  const MonotonicTime now = seams_.raft_loop.Now();
  const PiecePace::Position asked_for(fetch.file, fetch.offset);
  const bool is_first = asked_for == PiecePace::Position();
  if (is_first || !transfer->pace.IsRepeated(asked_for)) transfer->deadline = now + kAnswerTimeout;
  transfer->has_delivered = transfer->has_delivered || !is_first;
  const size_t piece_bytes = transfer->pace.OnRequest(asked_for, now);
  if (piece_bytes == 0) return;
  // No request follows the last piece, except for the first one, which the member repeats while it checks the snapshot.
  if (!is_first || !transfer->meter.complete())
    transfer->meter.Reach(fetch.file, std::min<uint64_t>(fetch.offset + piece_bytes, file.bytes), now);
  transfer->reading = true;
  const MonotonicTime due = std::max(transfer->next_piece_at, now);
  transfer->next_piece_at = due + events_.pace(std::min<uint64_t>(piece_bytes, file.bytes - fetch.offset));
  auto send = [this, from, fetch, name = file.name, piece_bytes] {
    if (Find(from, fetch.number) != nullptr) SendPiece(from, fetch, name, piece_bytes);
  };
  if (due == now) return send();
  seams_.raft_loop.PostAfter(due - now, std::move(send));
}

void SnapshotSender::SendPiece(raft::NodeId to, const SnapshotFetch& fetch, const std::string& name, size_t bytes_max) {
  seams_.background.Post([this, to, fetch, bytes_max,
                          path = seams_.snapshots->OutgoingFolder(fetch.number) + "/" + name] {
    absl::StatusOr<std::string> bytes =
        storage::ReadSnapshotPiece(seams_.snapshots->files(), path, fetch.offset, bytes_max);
    // Clear `reading` before the piece is sent: the next request may follow at once.
    seams_.raft_loop.Post([this, to, number = fetch.number] {
      if (Transfer* asked = Find(to, number)) asked->reading = false;
    });
    if (!bytes.ok() || bytes->empty()) return;  // the deadline ends the transfer
    seams_.transport.Tell(
        to,
        SnapshotPiece{.number = fetch.number, .file = fetch.file, .offset = fetch.offset, .bytes = *std::move(bytes)});
  });
}

void SnapshotSender::OnEnd(raft::NodeId from, const SnapshotEnd& end) {
  if (Find(from, end.number) != nullptr) return Drop(from, end.installed ? Outcome::kSent : Outcome::kFailed);
  const auto interrupted = interrupted_.find(from);
  if (interrupted != interrupted_.end() && interrupted->second.number == end.number) ForgetInterrupted(from);
}

void SnapshotSender::Tick() {
  std::vector<raft::NodeId> late;
  for (auto& [peer, transfer] : transfers_) {
    // An offer can be lost with its connection. One that keeps breaking must not keep the slot, though.
    const MonotonicTime connected = seams_.transport.ConnectedSince(peer).value_or(MonotonicTime());
    const bool is_lost = !transfer.files.empty() && connected > transfer.deadline - kAnswerTimeout;
    if (is_lost && connected < transfer.begun + kAnswerTimeout) Offer(peer, transfer);
    if (transfer.deadline <= seams_.raft_loop.Now()) late.push_back(peer);
  }
  for (const raft::NodeId peer : late) Drop(peer, Outcome::kInterrupted);
  const auto over = [this](const auto& entry) { return entry.second.deadline <= seams_.raft_loop.Now(); };
  if (std::erase_if(lately_, over) > 0) UpdateHold();
  if (const auto expired = std::ranges::find_if(interrupted_, over); expired != interrupted_.end())
    ForgetInterrupted(expired->first);
  BeginNext();  // members that waited may be connected again
}

std::vector<CopyProgress> SnapshotSender::Progress(raft::NodeId self) const {
  std::vector<CopyProgress> all;
  for (const auto& [peer, transfer] : transfers_) {
    if (!transfer.files.empty()) all.push_back(transfer.meter.Read(self, peer, seams_.raft_loop.Now()));
  }
  return all;
}

void SnapshotSender::UpdateHold() {
  std::optional<raft::Index> above;
  for (const auto* transfers : {&transfers_, &interrupted_, &lately_}) {
    for (const auto& [peer, transfer] : *transfers)
      above = std::min(above.value_or(transfer.applied), transfer.applied);
  }
  events_.hold_log(above);
}

void SnapshotSender::ForgetInterrupted(raft::NodeId peer) {
  const uint64_t number = interrupted_.extract(peer).mapped().number;
  seams_.background.Post([this, number] { (void)Remove(*seams_.snapshots, number); });
  UpdateHold();
}

void SnapshotSender::Drop(raft::NodeId peer, Outcome outcome) {
  const bool sent = outcome == Outcome::kSent;
  const auto found = transfers_.find(peer);
  const Transfer transfer = std::move(found->second);
  transfers_.erase(found);
  Count(peer, seams_.raft_loop.Now() - transfer.begun, sent);
  if (!sent) pauses_[peer] = transfer.begun + kBetweenAttempts;
  if (outcome == Outcome::kInterrupted && transfer.has_delivered) {
    interrupted_[peer] = transfer;
    interrupted_[peer].deadline = seams_.raft_loop.Now() + storage::kSnapshotResumesWithin;
  } else if (!transfer.files.empty()) {
    seams_.background.Post([this, number = transfer.number] { (void)Remove(*seams_.snapshots, number); });
  }
  if (sent) {
    lately_[peer] = transfer;
    lately_[peer].deadline = seams_.raft_loop.Now() + kAnswerTimeout;
  }
  UpdateHold();
  events_.report(peer, transfer.term, sent, transfer.facts.index);
  BeginNext();
}

void SnapshotSender::Count(raft::NodeId peer, Duration took, bool sent) {
  Metrics& metrics = seams_.metrics;
  const std::string to = Hexadecimal(peer.value);
  metrics.network_snapshot_send_inflights_total.With({to}).Add(-1);
  if (!sent) return metrics.network_snapshot_send_failures.With({to}).Increment();
  metrics.network_snapshot_send_success.With({to}).Increment();
  metrics.network_snapshot_send_total_duration_seconds.With({to}).Observe(took);
}

void SnapshotSender::Stop() {
  waiting_.clear();
  while (!transfers_.empty()) Drop(transfers_.begin()->first, Outcome::kFailed);
  while (!interrupted_.empty()) ForgetInterrupted(interrupted_.begin()->first);
  pauses_.clear();
  lately_.clear();
  UpdateHold();
}

}  // namespace regent::server
