// A member's part in the archive (docs/archive.md). It holds nothing that a write waits for. While the cluster has no
// archive, it has no thread and no timer.
//
//   apply loop     kept_history.h   publishes the archive's state, and freezes rows
//   raft loop      restore_point_maker.h         notes the seconds; the leader proposes restore points
//   archive loop   uploader.h       seals, spools and sends; archive_lead.h decides what
//   upkeep loop    upkeep.h         verifies, deletes, and looks for other timelines
//
// Owner: the raft loop, except where a function or ArchiveControl says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/base/runtime/random.h"
#include "server/features/archive/archive_control.h"
#include "server/features/archive/restore_point_maker.h"
#include "server/features/archive/uploader.h"

namespace regent::server {

class Archiver final : public ArchiveControl {
 public:
  // Everything that is passed by reference must outlive the archiver.
  struct Parts {
    ArchiveOptions options;
    Loop& raft_loop;
    const storage::StateMachine& store;
    storage::Files& files;
    std::string data_dir;
    Metrics& metrics;
    uint64_t seed = 0;
    std::function<double()> unix_seconds;                // from any thread
    std::function<storage::ArchiveSettings()> settings;  // likewise
    std::function<uint64_t()> led_term;                  // as in Node
    std::function<bool()> expects_leader;                // likewise
    std::function<bool()> may_offer;                     // these three: as in LeadOffers
    std::function<void()> offer;
    std::function<void(uint64_t member)> hand_over;
    std::function<void(api::ArchiveRequest request, uint64_t term, Done done)> propose;
    std::function<void()> defragment;  // from any thread
  };

  // Reads the store, so create it before the apply loop runs.
  explicit Archiver(Parts parts);

  // From any thread, once the node runs.
  void Start();
  // On the apply loop, when the node is ready.
  void OnReady();
  // On the apply loop, as KeptHistory::OnApplied.
  void OnHistory(bool is_replaced);
  void OnOffer(uint64_t member);
  // Before an orderly stop, which may be the last one of the cluster. `done` runs when the archive has the present changes or cannot
  // get them, and after five seconds at most. From any thread.
  void Flush(Loop::Task done);
  // Ends the calls to the bucket and the archiver's loops. Call it after the raft loop has ended.
  void Stop();

  std::shared_ptr<const ArchiveStatus> status() const override;
  std::optional<Access> access() const override;
  void Begin(const SiteFile& site, Done done) override;
  void End(Done done) override { ProposeOnce(api::ArchiveRequest::Kind::kStop, std::move(done)); }
  void Confirm(Done done) override { ProposeOnce(api::ArchiveRequest::Kind::kIncident, std::move(done)); }
  void MakeRestorePoint(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) override;

 private:
  struct Flushing {
    MonotonicTime until;
    Loop::Task done;
    std::optional<uint64_t> restore_point = std::nullopt;  // 0: there will be none
  };

  void AwaitFlush(const std::shared_ptr<Flushing>& flushing);
  void Tick();
  void Review();
  void CreateUploader();
  void CancelCalls();
  void ProposeOnce(api::ArchiveRequest::Kind kind, Done done);
  void Propose(api::ArchiveRequest request, uint64_t term, Done done);
  void ProposeAsLeader(api::ArchiveRequest request, uint64_t term);
  uint64_t Draw();
  void ReadSite();
  bool HasEverything(const storage::ArchiveState& state) const;

  struct Site {
    uint64_t timeline = 0;
    std::string text;
    absl::StatusOr<SiteFile> file;
  };

  const Parts parts_;
  // From any thread:
  KeptHistory history_{parts_.store, parts_.raft_loop, parts_.options.frozen_for};
  ArchiveClock clock_{parts_.raft_loop, parts_.unix_seconds};
  storage::Published<const Site> site_;  // never null
  storage::Published<const UploadState> upload_;
  std::atomic<bool> is_ready_{false};
  std::atomic<MonotonicTime> complete_at_{};  // the archive had all changes; zero: not in this process
  std::atomic<MonotonicTime> advanced_at_{};  // `restorable` changed

  RestorePointMaker restore_point_maker_{parts_.store, parts_.raft_loop, clock_};
  Random random_{parts_.seed};
  bool is_ticking_ = false;
  int proposals_ = 0;  // of the leader, without an answer
  std::shared_ptr<const storage::ArchiveState> reviewed_ = history_.state();
  BucketOptions bucket_options_;
  UploadOrders orders_;
  std::unique_ptr<Uploader> uploader_;
  std::unique_ptr<StoppableLoop> loop_, upkeep_loop_;
};

}  // namespace regent::server
