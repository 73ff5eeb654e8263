// Creates the optional features of a member (server/admin/feature.h), and connects them to its node. The features are
// the archive (continuous backup to a bucket), undo (brings deleted keys back from the archive), the live move
// (migration from a running etcd or kine), the status of Kubernetes' API servers, the analysis of what fills the store,
// `regent backup --to`, and the reports for `regent fleet`. The real server and the deterministic simulation both use
// this list.
#pragma once

#include <functional>
#include <memory>

#include "server/admin/feature.h"
#include "server/admin/operator_commands.h"
#include "server/app/node.h"
#include "server/base/runtime/random.h"
#include "server/features/archive/archive_control.h"
#include "server/features/archive/archive_options.h"
#include "server/features/backup/backup_source.h"
#include "server/features/fleet/fleet_reporter.h"
#include "server/features/move/move_options.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

class Archiver;

// How the features get their threads and reach the network. The simulation passes its own replacements.
struct FeatureOptions {
  struct Undo {
    std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)> open_bucket;
    std::function<std::shared_ptr<Worker>()> new_worker;  // null: the member has no undo
  };

  ArchiveOptions archive;
  Undo undo;
  MoveOptions move;
  // For `regent usage` and `regent backup --to`, which wait for the disk. Null: the member has neither.
  Loop* usage_loop = nullptr;
  decltype(BackupSource::remove_secrets) remove_secrets;
  bool shows_kubernetes = false;  // whether the member looks for Kubernetes' API servers in its store
  FleetOptions fleet;
};

// Describes the member for its backups. The references must outlive the result.
BackupSource BackupSourceOf(const Settings& settings, NodeStorage& storage, Node& node,
                            decltype(BackupSource::remove_secrets) remove_secrets);

class Features {
 public:
  // Everything that is passed by reference must outlive the features.
  struct Parts {
    const FeatureOptions& options;
    const Settings& settings;
    NodeStorage& storage;
    Node& node;
    const NodeSeams& seams;  // the node's loops, metrics and other dependencies
    Duration request_timeout{0};
    bool compacts = false;  // whether the node compacts its history automatically
  };

  // Reads the store, so create the features before the apply loop runs.
  Features(const Parts& parts, Random& random);

  // The list through which the member calls the hooks of all features.
  FeatureList& all() { return all_; }

  // The other functions give the rest of the member access to one particular feature. They may be called from any
  // thread, unless stated otherwise.
  //
  // The backend for the clients' calls. It passes them to the node or, during a live move, to the old server.
  api::Backend& backend() { return *backend_; }
  api::Health& health() { return *health_; }  // the node's health and, during a live move, that of the old server
  ArchiveControl& archive();
  ArchiveIncident archive_incident();  // lets `regent confirm` clear a reported fault of the archive
  BucketPlace archive_place() const;   // the archive's bucket; empty: the cluster has no archive
  // Tells the archive that `member` offers to take over as leader (NodeOptions::on_offer_to_lead). On the raft loop.
  void OnOfferToLead(uint64_t member);

 private:
  void AddArchive(const Parts& parts, uint64_t seed);
  void AddUndo(const Parts& parts);
  void AddMove(const Parts& parts, uint64_t seed);
  void AddKubernetes(const Parts& parts);
  void AddFleet(const Parts& parts, uint64_t seed);
  void AddUsage(const Parts& parts);
  void AddBackupLinks(const Parts& parts);

  FeatureList all_;
  Archiver* archiver_ = nullptr;
  api::Backend* backend_ = nullptr;
  api::Health* health_ = nullptr;
};

}  // namespace regent::server
