// Compares the bucket of a simulated site with what the members have applied:
//   * each object is sealed, has only committed changes, and has the same ones as every earlier object of its name;
//   * a deletion leaves two bases, and everything within archive-keep;
//   * a restore yields a state that existed, without a write from after its second. It fails only for a cause;
//   * what the progress calls restorable is in the bucket, and it reports each hole. After a loss of the oldest objects, that
//     holds again within ten intervals;
//   * each hole, incident, timeline and early base has a cause, and the number of requests is modest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>

#include "server/base/bucket/site_file.h"
#include "server/features/archive/archive_status.h"
#include "storage/archive/restore_plan.h"
#include "storage/cluster/cluster_settings.h"
#include "tests/sim/histories.h"
#include "tests/sim/simulated_bucket.h"
#include "tests/sim/truth.h"

namespace regent::sim {

// What has happened in a run, as far as it limits the archive's promises.
struct ArchiveCauses {
  bool damage = false;           // the bucket has lost or changed an object
  bool hidden_damage = false;    // perhaps one that only a verification finds
  bool second_history = false;   // a clone, an old image, or an order that may lose writes
  bool dropped_history = false;  // a disk was full, or an outage may have lasted longer than frozen rows do
  bool full_spool = false;
  bool wrong_clock = false;
  bool wrong_times = false;     // and the bucket has no clock to show that
  bool disturbed = false;       // members were down or cut off
  bool unseen_base = false;     // a former leader's base may have arrived after its successor's list
  int64_t lacked_revision = 0;  // a leader's store lacked the events up to it when it was opened
  uint64_t starts = 0;
};

struct ArchiveCheckCounters {
  uint64_t bases = 0, split_logs = 0, repeated_puts = 0, holes = 0, incidents = 0, verifications = 0;
  uint64_t by_revision = 0, by_time = 0, refused_restores = 0, with_leases = 0, with_users = 0, branches = 0;
};

class ArchiveChecker {
 public:
  struct Parts {
    SimulatedBucket& bucket;
    Histories& histories;
    Verdict& verdict;
    const Loop& clock;
    server::SiteFile site;
    storage::ArchiveSettings settings;
    uint64_t seed = 0;
  };

  explicit ArchiveChecker(Parts parts);

  // Restores random revisions and seconds.
  void CheckRestores(int count);
  // Call it often with the leader's status. `is_undisturbed`: it has led, and has reached the bucket, since the last call.
  void CheckStatus(const server::ArchiveStatus& status, bool is_undisturbed);
  // Whether the bucket has a timeline that makes the restore of this one ask for --timeline, or had one.
  bool MayHaveRival() const {
    return progress_.size() > 1 && (causes_.second_history || causes_.wrong_clock || causes_.damage);
  }
  // Some causes become known after their effects, so call it when the site has settled.
  void CheckCauses();
  // What the bucket lacks of this member's store, or has in excess; empty: nothing. REQUIRES: no client writes.
  std::string FindFlaw(const storage::StateMachine& store);

  ArchiveCauses& causes() { return causes_; }
  const ArchiveCheckCounters& counters() const { return counters_; }

 private:
  struct Restored {
    int64_t revision = 0, revision_max = 0;  // as in RestorePlan
    Histories::Keys keys;
    std::string users;
  };
  // Events that need a cause.
  struct Effects {
    std::string unrestorable;
    std::map<int64_t, uint64_t> early_bases;  // their restore points, by the revision that was restorable before
    std::set<int64_t> holes;                  // the revisions at which they begin
  };

  void OnPut(const std::string& text, const std::string& bytes);
  void OnDelete(const std::string& text);
  void OnState(const storage::ArchiveState& state);
  bool HaveHolesClosed(const storage::Catalog& catalog) const;
  void OnNewBase(const storage::ArchiveState& state, const storage::ArchiveProgress& before);
  bool IsRestorable(uint64_t timeline, const storage::ArchiveProgress& progress);
  storage::Catalog ReadCatalog();
  absl::StatusOr<Restored> Restore(const storage::Catalog& catalog, const storage::RestoreTarget& target);
  void CheckRestore(const storage::Catalog& catalog, const storage::ArchiveHistory& history,
                    const storage::RestoreTarget& target);
  void CheckLeases(const Histories::Keys& keys, const storage::StateMachine& store);
  std::string FindHiddenHole(const storage::ArchiveHistory& history, const storage::ArchiveProgress& progress) const;
  std::string FindOldObject(const storage::ArchiveHistory& history) const;
  void Broken(const std::string& what) { parts_.verdict.Broken(what); }

  const Parts parts_;
  const std::unique_ptr<storage::Bucket> bucket_ = parts_.bucket.Inspect();
  std::mt19937_64 random_{parts_.seed};
  std::map<std::string, size_t> changes_;                      // the hash of each name's changes and notes
  std::map<uint64_t, std::set<storage::RestorePoint>> bases_;  // finished and not deleted, by timeline
  std::map<uint64_t, storage::ArchiveProgress> progress_;      // the furthest of each timeline
  std::set<storage::RestorePoint> hole_ends_;                  // a hole may shrink from its beginning
  std::set<std::string> incidents_;
  MonotonicTime true_at_;  // the status was last true, or excused
  const MonotonicTime begun_ = parts_.clock.Now();
  ArchiveCauses causes_;
  Effects effects_;
  ArchiveCheckCounters counters_;
};

}  // namespace regent::sim
