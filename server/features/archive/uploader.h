// Carries objects to the bucket: on the leader those that archive_lead.h chooses, and on every member those of its spool.
//
// Each step seals one part of a log, or makes one use of the bucket, and blocks meanwhile. Sealing and sending take turns, so
// a slow link fills the spool instead of losing history. A part that can be sent at once never touches the disk. A base is
// never spooled: its frozen rows keep it, and it begins again after a change of the leader or an outage of an hour.
//
// Every member asks the bucket once a day, to learn its time, and to show whether this member could take over. While the leader's
// uploads fail, each voter tries a put of its own, and offers to lead if that succeeds. The leader hands over if it fails again
// after the offer, so an outage of the bucket itself moves nothing.
//
// Owner: the archive loop, except where a function says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/base/runtime/metrics.h"
#include "server/features/archive/archive_clock.h"
#include "server/features/archive/archive_lead.h"
#include "storage/mvcc/published.h"

namespace regent::server {

// What the raft loop tells the archive loop.
struct UploadOrders {
  uint64_t timeline = 0;  // 0: there is no archive, and no bucket
  uint64_t term = 0;      // 0: this member does not lead
  bool is_ready = false;  // it has replayed its log, so the timeline is not a past one
  bool may_offer = false;
  bool is_flushing = false;  // the member is about to stop
  struct Offer {
    uint64_t member = 0;
    MonotonicTime at;
  } offer;  // the last one that this member has got
  storage::ArchiveKey key;
  storage::ArchiveSettings settings;
  std::shared_ptr<storage::Bucket> bucket;
  std::shared_ptr<storage::Bucket> upkeep_bucket;
};

// The part of ArchiveStatus that only this member knows.
struct UploadState {
  uint64_t spool_bytes = 0;
  uint64_t base_sent_bytes = 0;
  std::string error;
};

class Uploader {
 public:
  struct Parts {
    const ArchiveOptions& options;
    Loop& loop;
    Loop& upkeep_loop;
    const storage::StateMachine& store;
    storage::Files& files;
    std::string data_dir;
    KeptHistory& history;
    ArchiveClock& clock;
    Metrics& metrics;
    storage::Published<const UploadState>& shown;
    std::function<void(api::ArchiveRequest request, uint64_t term)> propose;
    std::function<void()> defragment;
    std::function<void()> offer;
    std::function<void(uint64_t member)> hand_over;
  };

  explicit Uploader(Parts parts);

  // Takes steps until there is nothing to do. Call it every second. From any thread.
  void Wake(UploadOrders orders);

 private:
  using Moment = ArchiveLead::Moment;
  // A series on its way.
  struct Transfer {
    storage::SeriesWriter writer;
    storage::ObjectName name{};
    std::string object{};  // empty: the next part is not sealed yet
    uint64_t bytes = 0;    // of the parts before
  };

  void Schedule();
  void Step();
  void Obey(const UploadOrders& orders, const storage::ArchiveState& state);
  Moment MomentOf(const storage::ArchiveState& state) const;
  void Tidy(const Moment& moment);
  void GiveUpFrozenRows(MonotonicTime now);
  void BeginUpkeep(UpkeepJob job);
  void Report(ArchiveLead& lead, const Moment& moment);

  // These return whether they have done something.
  bool SealLog(const Moment& moment);
  bool Send(const Moment& moment);
  bool SendAsLeader(ArchiveLead& lead, const Moment& moment);
  bool SendSpooled(const Moment& moment, const storage::ObjectName& name);
  bool OfferToLead(const Moment& moment);

  void SendPart(ArchiveLead& lead, const Moment& moment, std::unique_ptr<Transfer>& transfer);
  // These return whether they have succeeded.
  bool SealPart(Transfer& transfer);
  bool Put(const storage::ObjectName& name, std::string_view object);
  bool Ask(absl::FunctionRef<absl::Status()> request);
  void Fail(const absl::Status& status);
  void ConsiderOffer(MonotonicTime failure_begun);

  const Parts parts_;
  storage::Published<const UploadOrders> next_orders_;
  std::atomic<bool> is_scheduled_{false};
  UploadOrders orders_;
  Spool spool_;
  uint64_t spooled_series_bytes_ = 0;  // sent of the present one

  // Only on the leader:
  std::shared_ptr<ArchiveLead> lead_;
  std::unique_ptr<Transfer> log_;
  std::unique_ptr<Transfer> base_;
  MonotonicTime next_report_;

  bool is_sealing_ = false;  // otherwise it is the turn of sending
  MonotonicTime turn_ends_;
  std::optional<MonotonicTime> put_at_;  // of the last step, if it has sent an object
  bool is_slow_ = false;                 // the last object took longer than a turn
  bool was_log_ = false;                 // that object belonged to a log

  MonotonicTime next_measurement_;
  std::optional<MonotonicTime> in_the_way_since_;  // frozen rows may keep space that the store needs
  int64_t freed_through_ = 0;                      // none are older than the purge of this revision

  std::string error_;
  MonotonicTime failing_since_;
  MonotonicTime next_attempt_;
  MonotonicTime next_probe_;

  std::optional<MonotonicTime> leader_fails_since_;
  MonotonicTime next_offer_;
  MonotonicTime accepted_offer_;
};

}  // namespace regent::server
