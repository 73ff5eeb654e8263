#include "server/core/replica/snapshot_receiver.h"

#include <algorithm>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr Duration kRequestAgain = std::chrono::seconds(1);
constexpr Duration kStillChecking = std::chrono::seconds(3);
constexpr Duration kStalledAfter = std::chrono::seconds(10);
constexpr Duration kFirstPieceTimeout = std::chrono::seconds(30);

bool HasPart(const storage::SnapshotWriter& writer) { return writer.file() > 0 || writer.offset() > 0; }

}  // namespace

SnapshotReceiver::SnapshotReceiver(raft::NodeId self, const SnapshotSeams& seams, const NodeMutants& mutants,
                                   Events events)
    : self_(self), seams_(seams), mutants_(mutants), events_(std::move(events)) {}

// A newer offer replaces the current transfer, unless a background job uses its files or it is being installed. In that
// case the leader repeats the offer later.
void SnapshotReceiver::OnOffer(raft::NodeId from, SnapshotOffer offer) {
  if (deleting_) {
    offered_.emplace(from, std::move(offer));
    return;
  }
  const bool busy = reception_.has_value() &&
                    (reception_->writing || (reception_->arrived && !PLANTED(mutants_.receive_while_installing)));
  if (seams_.snapshots == nullptr || busy) return;
  if (Runs(offer.number)) return;
  if (!events_.wanted(offer.facts.index)) {
    seams_.transport.Tell(from, SnapshotEnd{.number = offer.number, .installed = true});
    return;
  }
  const MonotonicTime now = seams_.raft_loop.Now();
  if (reception_.has_value()) End(false);
  search_ = Search::kDone;
  remains_.reset();
  reception_.emplace(Reception{.from = from, .offer = std::move(offer), .begun = now, .asked = now, .progress = now});
  seams_.metrics.network_snapshot_receive_inflights_total.With({Hexadecimal(from.value)}).Add(1);
  LOG(INFO) << "receiving a snapshot" << Field("from", Hexadecimal(from.value))
            << Field("index", reception_->offer.facts.index.value) << Field("files", reception_->offer.files.size());
  Begin();
}

void SnapshotReceiver::Begin() {
  reception_->writing = true;
  seams_.background.Post([this, from = reception_->from, number = reception_->offer.number,
                          files = reception_->offer.files]() mutable {
    auto writer = storage::SnapshotWriter::Begin(seams_.snapshots->files(), seams_.snapshots->ReceivingFolder(),
                                                 std::move(files), storage::SnapshotSource{from.value, number});
    seams_.raft_loop.Post([this, number, writer = std::move(writer)]() mutable {
      if (!Runs(number)) return;
      reception_->writing = false;
      if (!writer.ok()) return GiveUp(writer.status());
      reception_->writer = *std::move(writer);
      reception_->meter = CopyMeter(reception_->offer.files);
      reception_->meter.Reach(reception_->writer->file(), reception_->writer->offset(), seams_.raft_loop.Now());
      reception_->next = {.number = number, .file = reception_->writer->file(), .offset = reception_->writer->offset()};
      if (reception_->writer->complete()) return Complete();
      LOG_IF(INFO, HasPart(*reception_->writer)) << "resuming the transfer of the snapshot";
      Ask();
    });
  });
}

void SnapshotReceiver::Ask() {
  reception_->asked = seams_.raft_loop.Now();
  seams_.transport.Tell(reception_->from, reception_->next);
}

void SnapshotReceiver::OnPiece(raft::NodeId from, SnapshotPiece piece) {
  if (!Runs(piece.number) || reception_->from != from || reception_->writer == nullptr) return;
  const SnapshotFetch& next = reception_->next;
  if (next.file == reception_->offer.files.size() || piece.file != next.file || piece.offset != next.offset)
    return;  // late
  if (!reception_->writing) return Write(std::move(piece.bytes));
  reception_->ahead = std::move(piece.bytes);
}

void SnapshotReceiver::Write(std::string bytes) {
  const std::vector<storage::SnapshotFile>& files = reception_->offer.files;
  SnapshotFetch& next = reception_->next;
  next.offset += bytes.size();
  for (; next.file < files.size() && next.offset >= files[next.file].bytes; ++next.file) next.offset = 0;
  reception_->writing = true;
  seams_.background.Post([this, number = next.number, writer = reception_->writer, bytes = std::move(bytes)] {
    const absl::Status status = writer->Write(bytes);
    seams_.raft_loop.Post([this, number, status, size = bytes.size()] { OnWritten(number, status, size); });
  });
  if (next.file < files.size()) Ask();
}

void SnapshotReceiver::OnWritten(uint64_t number, const absl::Status& status, size_t bytes) {
  if (!Runs(number)) return;
  reception_->writing = false;
  if (!status.ok()) return GiveUp(status);
  bytes_received_ += bytes;
  reception_->progress = seams_.raft_loop.Now();
  reception_->meter.Reach(reception_->writer->file(), reception_->writer->offset(), reception_->progress);
  if (reception_->writer->complete()) return Complete();
  if (reception_->ahead.has_value()) Write(*std::exchange(reception_->ahead, std::nullopt));
}

void SnapshotReceiver::Complete() {
  reception_->checking = true;
  reception_->writing = true;
  seams_.background.Post(
      [this, number = reception_->offer.number, facts = reception_->offer.facts, writer = reception_->writer] {
        const absl::Status kept = seams_.snapshots->KeepReceived(facts, writer->written());
        seams_.raft_loop.Post([this, number, kept] {
          if (!Runs(number)) return;
          reception_->writing = reception_->checking = false;
          if (!kept.ok()) return GiveUp(kept);
          reception_->arrived = true;
          const SnapshotOffer& offer = reception_->offer;
          events_.arrived(
              {.from = reception_->from,
               .to = self_,
               .term = offer.term,
               .body = raft::InstallSnapshot{
                   .index = offer.facts.index, .term = offer.facts.term, .configuration = offer.facts.configuration}});
        });
      });
}

void SnapshotReceiver::OnInstalled(bool installed) {
  if (!reception_.has_value() || !reception_->arrived) return;
  LOG(INFO) << (installed ? "snapshot installed" : "snapshot not installed: it is no longer needed")
            << Field("index", reception_->offer.facts.index.value);
  End(installed);
  DeleteRemains();
}

void SnapshotReceiver::Release() { End(true); }

void SnapshotReceiver::End(bool installed) {
  seams_.transport.Tell(reception_->from, SnapshotEnd{.number = reception_->offer.number, .installed = installed});
  Metrics& metrics = seams_.metrics;
  const std::string from = Hexadecimal(reception_->from.value);
  metrics.network_snapshot_receive_inflights_total.With({from}).Add(-1);
  if (installed) {
    metrics.network_snapshot_receive_success.With({from}).Increment();
    metrics.network_snapshot_receive_total_duration_seconds.With({from}).Observe(seams_.raft_loop.Now() -
                                                                                 reception_->begun);
  } else {
    metrics.network_snapshot_receive_failures.With({from}).Increment();
  }
  reception_.reset();
}

void SnapshotReceiver::GiveUp(const absl::Status& why) {
  LOG(WARNING) << "giving up on receiving a snapshot" << Field("error", std::string(why.message()));
  End(false);
  DeleteRemains();
}

// Without this, a snapshot that is not installed would take disk space until the next start, and the next one might not
// fit.
void SnapshotReceiver::DeleteRemains() {
  deleting_ = true;
  seams_.background.Post([this] {
    const absl::Status deleted = seams_.snapshots->DeleteReceived();
    LOG_IF(WARNING, !deleted.ok()) << "cannot delete a received snapshot that is not needed"
                                   << Field("error", std::string(deleted.message()));
    seams_.raft_loop.Post([this] {
      deleting_ = false;
      if (!offered_.has_value()) return;
      auto [from, offer] = *std::exchange(offered_, std::nullopt);
      OnOffer(from, std::move(offer));
    });
  });
}

bool SnapshotReceiver::busy() const {
  if (!reception_.has_value()) return deleting_ || search_ == Search::kRunning;
  return reception_->writing || reception_->arrived || seams_.raft_loop.Now() - reception_->progress < kStalledAfter;
}

std::optional<raft::NodeId> SnapshotReceiver::source() const {
  if (reception_.has_value()) return reception_->from;
  return remains_.has_value() ? std::optional(remains_->from) : std::nullopt;
}

std::optional<CopyProgress> SnapshotReceiver::Progress() const {
  if (!reception_.has_value() || reception_->writer == nullptr) return std::nullopt;
  return reception_->meter.Read(reception_->from, self_, seams_.raft_loop.Now());
}

void SnapshotReceiver::FindRemains() {
  search_ = Search::kRunning;
  seams_.background.Post([this] {
    const auto found = storage::FindIncompleteSnapshot(seams_.snapshots->files(), seams_.snapshots->ReceivingFolder());
    seams_.raft_loop.Post([this, found] {
      search_ = Search::kDone;
      if (!found.has_value() || reception_.has_value() || deleting_) return;
      remains_ = Remains{{found->member}, seams_.raft_loop.Now() + storage::kSnapshotResumesWithin};
    });
  });
}

void SnapshotReceiver::Tick() {
  if (search_ == Search::kNotBegun && seams_.snapshots != nullptr) FindRemains();
  const MonotonicTime now = seams_.raft_loop.Now();
  if (remains_.has_value() && now >= remains_->until) {
    remains_.reset();
    DeleteRemains();
  }
  if (!reception_.has_value()) return;
  // Checking a large snapshot takes longer than the sender waits, and it must keep the later entries meanwhile.
  if (reception_->checking && now - reception_->asked >= kStillChecking) {
    reception_->asked = now;
    seams_.transport.Tell(reception_->from, SnapshotFetch{.number = reception_->offer.number});
  }
  if (reception_->writing || reception_->arrived) return;
  if (!busy() && !events_.wanted(reception_->offer.facts.index))
    return GiveUp(absl::AbortedError("this member has caught up without it"));
  const Duration patience = HasPart(*reception_->writer) ? storage::kSnapshotResumesWithin : kFirstPieceTimeout;
  if (now - reception_->progress >= patience)
    return GiveUp(absl::DeadlineExceededError("the sender has stopped sending data"));
  if (now - reception_->asked >= kRequestAgain) Ask();
}

}  // namespace regent::server
