// Plugs the archive, the cluster's continuous backup to a bucket, into a member. This class owns the Archiver, which
// makes the backup, and the ArchiveEndpoints, which serve the operators' commands. It passes the member's lifecycle
// hooks (server/admin/feature.h) on to them, and adds the archive to the status and the metrics.
//
// Threads: each hook runs on the threads that Feature documents for it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "server/admin/feature.h"
#include "server/features/archive/archive_endpoints.h"
#include "server/features/archive/archiver.h"

namespace regent::server {

class ArchiveFeature final : public Feature {
 public:
  // The operators' commands wait on `commands_loop`. `control` and `commands_loop` must outlive the feature.
  ArchiveFeature(const Archiver::Parts& parts, ClusterControl& control, Loop& commands_loop,
                 std::function<storage::KnownClusterFile()> cluster_file)
      : metrics_(parts.metrics),
        cluster_file_(std::move(cluster_file)),
        archiver_(parts),
        endpoints_(control, archiver_, commands_loop, parts.options.open_bucket) {}

  Archiver& archiver() { return archiver_; }

  void AddRoutes(Routes& routes) override { endpoints_.AddTo(routes); }
  void Start() override { archiver_.Start(); }
  void OnReady() override;
  void OnApplied(const AppliedChange& change) override;
  void OnTakeover(bool is_pending) override { archiver_.Yield(is_pending); }
  StatusSection Describe(const ClusterStatus& status, StatusForm form) override;
  void RefreshGauges() override;
  std::string RecoveryWarning() const override;
  void PrepareStop(Loop::Task may_stop) override { archiver_.Flush(std::move(may_stop)); }
  bool StopCommands(Duration timeout) override { return endpoints_.Stop(timeout); }
  void OnLoopsStopped() override { archiver_.Stop(); }

 private:
  Metrics& metrics_;
  const std::function<storage::KnownClusterFile()> cluster_file_;  // the setting; called on the apply loop
  std::optional<storage::KnownClusterFile> applied_file_;          // owned by the apply loop; nullopt until OnReady
  Archiver archiver_;
  ArchiveEndpoints endpoints_;
};

// Returns the callbacks with which `regent confirm` finds and clears the archive's incident: a fault, such as a damaged
// object, that the status reports until an operator confirms it. `archive` must outlive the callbacks.
ArchiveIncident IncidentOf(ArchiveControl& archive);

}  // namespace regent::server
