// Creates the optional features of a member, and connects them to the node. The server and the simulation both use this list.
#pragma once

#include <functional>
#include <memory>

#include "server/admin/feature.h"
#include "server/admin/operator_commands.h"
#include "server/app/node.h"
#include "server/base/runtime/random.h"
#include "server/features/archive/archive_control.h"
#include "server/features/archive/archive_options.h"
#include "server/features/move/move_options.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

class Archiver;

// The threads and the network of the features, which the simulation replaces.
struct FeatureOptions {
  struct Undo {
    std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)> open_bucket;
    std::function<std::shared_ptr<Worker>()> new_worker;  // null: the member has no undo
  };

  ArchiveOptions archive;
  Undo undo;
  MoveOptions move;
  Loop* usage_loop = nullptr;  // null: the member does not analyse its usage
};

class Features {
 public:
  // Everything that is passed by reference must outlive the features.
  struct Parts {
    const FeatureOptions& options;
    const Settings& settings;
    NodeStorage& storage;
    Node& node;
    const NodeSeams& seams;  // of the node
    Duration request_timeout{0};
    bool compacts = false;  // the node compacts automatically
  };

  // Reads the store, so create the features before the apply loop runs.
  Features(const Parts& parts, Random& random);

  FeatureList& all() { return all_; }

  // What the rest of the member needs from one particular feature. From any thread, unless stated otherwise.
  api::Backend& backend() { return *backend_; }  // for the clients' calls, which a live move may send to its source
  ArchiveControl& archive();
  ArchiveIncident archive_incident();
  BucketPlace archive_place() const;    // empty: the cluster has no archive
  void OnOfferToLead(uint64_t member);  // on the raft loop, as NodeOptions::on_offer_to_lead

 private:
  void AddArchive(const Parts& parts, uint64_t seed);
  void AddUndo(const Parts& parts);
  void AddMove(const Parts& parts, uint64_t seed);
  void AddUsage(const Parts& parts);

  FeatureList all_;
  Archiver* archiver_ = nullptr;
  api::Backend* backend_ = nullptr;
};

}  // namespace regent::server
