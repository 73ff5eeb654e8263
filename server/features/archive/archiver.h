// Runs the archive on one member. The archive is the cluster's continuous, encrypted backup to a bucket, which allows
// point-in-time restores (docs/operate/backup.md). After each interval with changes, the leader proposes a restore point, a
// revision up to which it then uploads the changes. The interval is a setting of the cluster. Writes never wait for the
// archive, and while the cluster has no archive, the Archiver has no thread and no timer.
//
// The Archiver creates and connects these components:
//
//   apply loop     kept_history.h          publishes the archive's replicated state, and keeps snapshots of the store
//   raft loop      restore_point_maker.h   records the revision at each second, and builds the restore points
//   archive loop   uploader.h              encrypts and uploads the objects that archive_lead.h chooses
//   upkeep loop    upkeep.h                verifies the archive, deletes expired objects, and looks for other writers
//
// If only the leader cannot reach the bucket, a voter that can reach it offers to lead, and the leader hands over.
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
  // The dependencies. Everything that is passed by reference must outlive the Archiver.
  struct Parts {
    ArchiveOptions options;
    Loop& raft_loop;
    const storage::StateMachine& store;
    storage::Files& files;
    std::string data_dir;
    Metrics& metrics;
    uint64_t seed = 0;                                   // for the random IDs of timelines and restore points
    std::function<double()> unix_seconds;                // the wall clock; called from any thread
    std::function<storage::ArchiveSettings()> settings;  // the cluster's settings; called from any thread
    std::function<uint64_t()> led_term;                  // the Raft term in which this member leads; 0: it does not
    std::function<bool()> expects_leader;                // whether this member knows a leader, or knew one recently
    std::function<bool()> may_offer;                     // whether this member may offer to lead
    std::function<void()> offer;                         // sends that offer to the leader
    std::function<void(uint64_t member)> hand_over;      // transfers the leadership to `member`, if it is healthy
    // Proposes a command through Raft. Unless `term` is 0, the command takes effect only in that term.
    std::function<void(api::ArchiveRequest request, uint64_t term, Done done)> propose;
    std::function<void()> defragment;  // makes the store release disk space; called from any thread
  };

  // Reads the store, so create the Archiver before the apply loop runs.
  explicit Archiver(Parts parts);

  // Resumes archiving if the cluster has an archive. Call it from any thread, once the node runs.
  void Start();
  // Call it on the apply loop, when the node has replayed its log and is ready to serve.
  void OnReady();
  // Call it on the apply loop when the archive's state or the compacted revision has changed, or when a snapshot has
  // replaced the store (`is_replaced`). Call it before the store deletes the compacted rows, because the Archiver may
  // have to keep them in a snapshot.
  void OnHistory(bool is_replaced);
  // Call it when `member` has offered to take over the leadership.
  void OnOffer(uint64_t member);
  // With true, ends the running requests to the bucket, and sends no others until the call with false. The archive
  // could otherwise fill a slow uplink, and delay a takeover at the witness.
  void Yield(bool yields);
  // Tries to upload the latest changes before an orderly stop, because this member may be the last one that runs.
  // `done` runs when the archive has the current changes or cannot get them, and after five seconds at most. Call it
  // from any thread.
  void Flush(Loop::Task done);
  // Cancels the calls to the bucket, and stops the Archiver's loops. Call it after the raft loop has ended.
  void Stop();

  // ArchiveControl documents these functions.
  std::shared_ptr<const ArchiveStatus> status() const override;
  std::optional<Access> access() const override;
  std::optional<SiteFile> site_file() const override;
  void Begin(const SiteFile& site, Done done) override;
  void End(Done done) override { ProposeOnce(api::ArchiveRequest::Kind::kStop, std::move(done)); }
  void Confirm(Done done) override { ProposeOnce(api::ArchiveRequest::Kind::kIncident, std::move(done)); }
  void MakeRestorePoint(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) override;

 private:
  struct Flushing {
    MonotonicTime until;
    Loop::Task done;
    std::optional<uint64_t> restore_point = std::nullopt;  // the number to wait for; 0: there will be none
  };

  void AwaitFlush(const std::shared_ptr<Flushing>& flushing);
  void Tick();
  void Review();
  void OpenBuckets(const Access& present);
  void CreateUploader();
  void CancelCalls();
  void ProposeOnce(api::ArchiveRequest::Kind kind, Done done);
  void Propose(api::ArchiveRequest request, uint64_t term, Done done);
  void ProposeAsLeader(api::ArchiveRequest request, uint64_t term);
  uint64_t Draw();
  void ReadSite();
  bool HasEverything(const storage::ArchiveState& state) const;

  // The site file, with the bucket's address, its credentials and the encryption key.
  struct Site {
    uint64_t timeline = 0;
    std::string text;
    absl::StatusOr<SiteFile> file;
  };

  const Parts parts_;
  // Used from any thread:
  KeptHistory history_{parts_.store, parts_.raft_loop, parts_.options.frozen_for};
  ArchiveClock clock_{parts_.raft_loop, parts_.unix_seconds};
  storage::Published<const Site> site_;  // never null
  storage::Published<const UploadState> upload_;
  std::atomic<bool> is_ready_{false};
  std::atomic<MonotonicTime> complete_at_{};  // when the archive last had all changes; zero: never in this process
  std::atomic<MonotonicTime> advanced_at_{};  // when ArchiveProgress::restorable last changed

  RestorePointMaker restore_point_maker_{parts_.store, parts_.raft_loop, clock_};
  Random random_{parts_.seed};
  bool is_ticking_ = false;
  bool yields_ = false;
  int proposals_ = 0;  // the leader's proposals that have no answer yet
  std::shared_ptr<const storage::ArchiveState> reviewed_ = history_.state();
  BucketOptions bucket_options_;
  UploadOrders orders_;
  std::unique_ptr<Uploader> uploader_;
  std::unique_ptr<StoppableLoop> loop_, upkeep_loop_;
};

}  // namespace regent::server
