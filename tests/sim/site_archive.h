// The archive of a simulated site: its bucket, its clients, the operator's commands, and the checks of archive_checker.h. It also
// checks the limit of the spools, and that the archive catches up by itself. Functions with a result let virtual time pass.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/archive_checker.h"
#include "tests/sim/archive_load.h"
#include "tests/sim/site_faults.h"

namespace regent::sim {

struct ArchiveSetup {
  uint64_t seed = 1;
  BucketClock clock = BucketClock::kAlways;
  storage::ArchiveSettings settings = {.interval_seconds = 1, .keep_seconds = 40};
  server::ArchiveOptions limits = {.part_bytes = 2000, .restore_point_bytes = 4000, .log_bytes_min = 20'000};
  Duration pause = std::chrono::milliseconds(400);  // between the requests of ArchiveLoad
  uint64_t compacts_one_in = 10;

  bool has_frequent_bases() const { return settings.keep_seconds <= 60; }
};

class SiteArchive {
 public:
  // It extends the site's `prepare`. REQUIRES: the site has no machine yet.
  SiteArchive(Site& site, ArchiveSetup setup);
  ~SiteArchive() { site_.Close(); }

  // ---- the operator ----
  absl::Status Start();  // with the settings
  absl::Status Stop();
  // After a round of SiteFaults. Starts the archive again, because a restored cluster has none.
  void Resume(const Harm& harm, bool has_orders);
  Installation* FindLeader() const;      // null: there is none
  server::ArchiveStatus Status() const;  // of the leader; without a timeline if there is none
  // A copy of the leader's disks runs as a cluster of its own, with clients, and reaches only the bucket.
  void Clone();
  Installation* clone() const { return clone_; }  // null: none runs
  void EndClone();

  // Pauses all clients, until the archive has everything, is verified, and has no old objects and no spool.
  // REQUIRES: the site is whole, and the bucket has no faults.
  void AwaitComplete(Duration timeout = std::chrono::minutes(4));

  static void SetClockError(Installation& machine, Duration error);
  static std::vector<std::string> SpoolOf(Installation& machine);  // the paths
  const ArchiveSetup& setup() const { return setup_; }
  const server::SiteFile& site_file() const { return site_file_; }
  SimulatedBucket& bucket() { return bucket_; }
  ArchiveChecker& checker() { return checker_; }
  ArchiveCauses& causes() { return checker_.causes(); }
  const Histories& histories() const { return histories_; }
  const ArchiveLoad& load() const { return load_; }
  size_t spooled_max() const { return spooled_max_; }  // objects on one machine

 private:
  void Prepare(Installation& machine);
  void Act();
  void Look(Installation& machine);
  absl::Status Order(const std::function<void(server::ArchiveControl&, server::ArchiveControl::Done)>& order);
  std::string FindFlaw();

  Site& site_;
  const ArchiveSetup setup_;
  const server::SiteFile site_file_;
  Histories histories_{site_.loop()};
  SimulatedBucket bucket_{site_.loop(), setup_.seed, setup_.clock};
  ArchiveChecker checker_{
      {bucket_, histories_, site_.verdict(), site_.loop(), site_file_, setup_.settings, setup_.seed}};
  ArchiveLoad load_{setup_.seed};
  std::map<const Installation*, int64_t> lacked_;  // as in Histories::Record; never iterated
  Installation* clone_ = nullptr;
  size_t spooled_max_ = 0;
  uint64_t led_term_ = 0;
  MonotonicTime bucket_fails_at_;  // lately, for the leader
  bool is_paused_ = false;
};

}  // namespace regent::sim
