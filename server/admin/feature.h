// The interface through which an optional feature, such as the archive or the live move, plugs into a running member.
//
// Features depend on the rest of the server, but the rest of the server must not depend on them. Otherwise, each new
// feature would have to edit the status, the metrics, the routes and the shutdown. So a member keeps its features in
// one list, and calls the hooks below on each of them. Every hook has an empty default. To add a feature, derive from
// Feature and add it in server/app/features.cc.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/admin/routes.h"
#include "server/admin/status_document.h"
#include "server/base/runtime/loop.h"
#include "server/core/replica/applied_change.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// The hooks are listed in the order of a member's life. None may block, except for the three that stop the feature.
class Feature {
 public:
  virtual ~Feature() = default;

  // Called once, before the member starts.
  virtual void AddRoutes(Routes& /*routes*/) {}
  // Called once, when the member's loops run. The member may still be replaying its log.
  virtual void Start() {}
  // Called once on the apply loop, when the member is ready to serve clients.
  virtual void OnReady() {}
  // Called on the apply loop, before the clients of the applied entries are answered.
  virtual void OnApplied(const AppliedChange& /*change*/) {}
  // Called on the raft loop when one of two voters begins to wait for the witness's bucket, and again when that wait has
  // ended or has lasted for a minute. Writes pause meanwhile, so the feature should keep the site's uplink free.
  virtual void OnTakeover(bool /*is_pending*/) {}

  // Called on any thread except the raft loop, also by several threads at once. The form only tells which costly parts
  // of the section are not needed.
  virtual StatusSection Describe(const ClusterStatus& /*status*/, StatusForm /*form*/) { return {}; }
  // What `state` of `regent status --wait` still lacks; empty: it is reached. nullopt: the feature does not have this
  // state. Called on any thread, also on the raft loop.
  virtual std::optional<std::string> Missing(std::string_view /*state*/, const ClusterStatus& /*status*/) {
    return std::nullopt;
  }
  // Called before each scrape of the metrics, on the same threads as Describe.
  virtual void RefreshGauges() {}
  // Whole lines that an operator should read before confirming `regent recover`. Called on the raft loop.
  virtual std::string RecoveryWarning() const { return ""; }

  // An orderly shutdown begins, but the member still serves. The shutdown continues when the feature calls `may_stop`,
  // which the feature must do within a few seconds.
  virtual void PrepareStop(Loop::Task may_stop) { may_stop(); }
  // The member accepts no more requests, but its node still runs. Cancels the operators' running commands. Returns
  // false if a thread still hangs after `timeout`; the process then exits without destroying the feature.
  virtual bool StopCommands(Duration /*timeout*/) { return true; }
  // The node has failed all remaining calls, but the member's loops still run.
  virtual void OnNodeStopped() {}
  // The raft loop and the apply loop have ended. This is the only one of the stop hooks that is also called after a
  // failed start.
  virtual void OnLoopsStopped() {}
};

// The features of one member. Each function calls the hook of the same name on all features, in the order in which they
// were added.
//
// Threads: add all features first. Then each function has the threads of its hook.
class FeatureList {
 public:
  template <typename Derived>
  Derived& Add(std::unique_ptr<Derived> feature) {
    Derived& added = *feature;
    features_.push_back(std::move(feature));
    return added;
  }

  void AddRoutes(Routes& routes) const;
  void Start() const;
  void OnReady() const;
  void OnApplied(const AppliedChange& change) const;
  void OnTakeover(bool is_pending) const;
  std::vector<StatusSection> Describe(const ClusterStatus& status, StatusForm form) const;
  std::optional<std::string> Missing(std::string_view state, const ClusterStatus& status) const;  // the first answer
  void RefreshGauges() const;
  std::string RecoveryWarnings() const;
  void PrepareStop(Loop::Task may_stop) const { PrepareStopFrom(0, std::move(may_stop)); }
  bool StopCommands(Duration timeout) const;  // each feature gets the whole timeout
  void OnNodeStopped() const;
  void OnLoopsStopped() const;

 private:
  void PrepareStopFrom(size_t first, Loop::Task may_stop) const;

  std::vector<std::unique_ptr<Feature>> features_;
};

}  // namespace regent::server
