// Writes this cluster's site reports (site_report.h), and serves `regent set fleet=`.
//
// The leader reports every five minutes. Without a quorum, the two responding members with the lowest IDs report every
// ten minutes. A change of the health is reported when two looks at the status, five seconds apart, agree on it, so an
// election causes no report of a lost quorum. These extra reports are limited to a burst of ten and then three an hour,
// which bounds the traffic of a site whose health keeps changing.
//
// The calls to the bucket block only the fleet loop, which exists once the cluster has the setting. A takeover at the
// witness cancels them, to keep the uplink free.
//
// Owner: the fleet loop, except for the hooks of Feature.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "server/admin/feature.h"
#include "server/admin/operator_commands.h"
#include "server/base/bucket/open_bucket.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/random.h"
#include "server/base/runtime/stoppable_loop.h"
#include "server/features/fleet/site_report.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

// The body of a request is the place (server/base/bucket/place_bytes.h). With only `to`, the cluster uses the archive's
// server and credentials; without `to`, it stops reporting.
inline constexpr char kSetFleetPath[] = "/set/fleet";

struct FleetOptions {
  std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)> open_bucket;
  std::function<std::unique_ptr<StoppableLoop>()> new_loop;  // null: the member does not report
  // Adds what only this process knows, its backups and certificates, to a status.
  std::function<void(ClusterStatus&)> complete_status;
};

class FleetReporter final : public Feature {
 public:
  // The references must outlive the reporter. The functions are called from any thread.
  struct Parts {
    FleetOptions options;
    ClusterControl& control;
    const FeatureList& features;  // for their warnings
    uint64_t seed = 0;
    std::function<double()> unix_seconds;
    std::function<storage::FleetSettings()> settings;
    std::function<BucketPlace()> archive_place;           // empty: there is no archive
    std::function<std::optional<int64_t>()> archive_age;  // in seconds; nullopt: nothing can be restored from it
  };

  explicit FleetReporter(Parts parts) : parts_(std::move(parts)) {}

  void AddRoutes(Routes& routes) override;
  void Start() override { OnApplied({.cluster_changed = true}); }
  void OnApplied(const AppliedChange& change) override;
  void OnTakeover(bool is_pending) override;
  StatusSection Describe(const ClusterStatus& status, StatusForm form) override;
  void OnLoopsStopped() override;

 private:
  // The facts whose change causes a report.
  struct Condition {
    BucketPlace place;
    std::string site;
    SiteHealth health = SiteHealth::kUnknown;
    uint32_t responding = 0;
    size_t warnings = 0;
    bool operator==(const Condition&) const = default;
  };

  // From any thread:
  Loop& OpenLoop();
  absl::StatusOr<BucketPlace> FindPlace(const storage::FleetSettings& settings, const std::string& site) const;

  void Look();
  void Review(const ClusterStatus& status);
  bool IsDue(const Condition& condition);
  SiteReport MakeReport(ClusterStatus status) const;
  absl::Status Write(const BucketPlace& place, const std::string& site, const SiteReport& report);
  void DeleteOutdatedReports(uint64_t cluster_id);
  // Returns whether nothing is left to do for this name.
  bool DeleteReportsOf(const std::string& site, uint64_t cluster_id);
  std::shared_ptr<storage::Bucket> Connect(const BucketPlace& place);
  void ShowFailure(const absl::Status& status);
  void Set(const BucketPlace& given, const ClusterStatus& status, OperatorCommands::Done done);

  const Parts parts_;
  Mutex mutex_;
  // Set once. The fleet loop reads it without the lock.
  std::unique_ptr<StoppableLoop> loop_;
  std::shared_ptr<storage::Bucket> bucket_ ABSL_GUARDED_BY(mutex_);
  bool is_cancelled_ ABSL_GUARDED_BY(mutex_) = false;  // `bucket_`, for good
  bool is_paused_ ABSL_GUARDED_BY(mutex_) = false;
  std::string failure_ ABSL_GUARDED_BY(mutex_);

  // When to report:
  Condition seen_, reported_;
  MonotonicTime written_at_;   // of the last attempt, or of the last look at which another member had to report
  MonotonicTime retry_at_;     // after a failure
  MonotonicTime refilled_at_;  // when the whole burst of extra reports is available again
  std::optional<MonotonicTime> quorum_lost_at_;

  // Where to report:
  Random random_{parts_.seed};
  BucketPlace place_;
  std::string object_;
  int writes_ = 0;                      // of `object_`
  bool has_deleted_ = false;            // the older reports, since `object_` changed or this member began to lead
  std::string site_;                    // the cluster's name at the last look
  std::set<std::string> former_sites_;  // earlier names, under which this cluster may still have reports
};

}  // namespace regent::server
