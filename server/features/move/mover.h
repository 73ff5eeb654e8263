// The entry point of the live move, an online migration from a running etcd or kine (the *source*). The cluster copies
// the source and forwards its clients' calls there, until the operator switches to Regent (docs/migrate/etcd.md).
//
// Each member has one Mover, which plugs in as a Feature. The Mover keeps the connections to the source, routes the
// clients' calls to the right side, and serves the command `regent move`. While this member leads, the Mover also runs
// the threads that copy the data and drive the switch (move_lead.h). Without a move, it has no thread and no timer.
//
// Threads: any. The Mover's own work runs on MoveParts::loop.
#pragma once

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "server/admin/feature.h"
#include "server/base/runtime/metrics.h"
#include "server/features/move/move_context.h"
#include "server/features/move/moving_backend.h"

namespace regent::server {

// Answers the health checks during a live move, an online migration from a running etcd or kine (the *source*). Until the
// switch, the source answers the clients' calls, so a member that cannot reach the source serves nobody, however sound it is
// itself. Its linearizable reads for /readyz and /health then fail. /livez still describes only the member, because a
// restart would not help.
//
// Threads: any.
class MovingHealth final : public api::Health {
 public:
  explicit MovingHealth(const MoveContext& context) : context_(context) {}

  // Reads from the node, never from the source: the probes of SourceLink already do that once a second.
  void Range(api::RangeRequest request, MonotonicTime deadline, api::Done<api::RangeResult> done) override;

  bool HasLeader() const override { return node_.HasLeader(); }
  bool ExpectsLeader() const override { return node_.ExpectsLeader(); }
  bool ShowsState() const override { return node_.ShowsState(); }
  bool KeepsStandbys() const override { return node_.KeepsStandbys(); }
  absl::Status CheckProgress() const override { return node_.CheckProgress(); }
  bool IsDowngraded() const override { return node_.IsDowngraded(); }
  std::shared_ptr<const api::AuthState> auth() const override { return node_.auth(); }
  void Status(api::Done<api::StatusResult> done) override { node_.Status(std::move(done)); }

 private:
  const MoveContext& context_;
  api::Health& node_ = context_.node;
};

class MoveEndpoints;
class MoveLead;
class Worker;

class Mover final : public Feature {
 public:
  Mover(MoveParts parts, Metrics& metrics);
  ~Mover() override;  // REQUIRES: the loops have ended

  // The backend that the API's services must use in place of the node's own backend.
  api::Backend& backend() { return backend_; }
  api::Health& health() { return health_; }  // likewise, for the health checks

  void AddRoutes(Routes& routes) override;  // the paths of move_endpoints.h
  void Start() override { OnRowsChanged({}); }
  void OnReady() override { ReadLimitSettings(); }
  void OnApplied(const AppliedChange& change) override;
  StatusSection Describe(const ClusterStatus& status, StatusForm form) override;
  void RefreshGauges() override;
  void OnNodeStopped() override { Stop(); }

 private:
  // Reacts to a change of the move's replicated record. `reports`: the encoded storage::MoveReports that were applied.
  void OnRowsChanged(std::vector<std::string> reports);
  // Ends the watches and the workers. Calls on the source are ended by the owner of the channels.
  void Stop();
  void Handle(const HttpRequest& request, HttpDone done);
  static constexpr size_t kDuties = 3;

  void Tick();
  void Review();
  void ReviewLink(const storage::MoveRecord& record);
  void ReviewLead(uint64_t term);
  void PublishEvidence(MoveLead& lead);
  void ReadLimitSettings();  // on the apply loop
  void PublishLimit();
  void WakeWorkers();
  std::shared_ptr<MoveLead> lead();

  Metrics& metrics_;
  MoveContext context_;
  ForwardingReports reports_{context_};
  MovingBackend backend_{context_, reports_};
  MovingHealth health_{context_};
  std::atomic<bool> has_moved_{false}, is_publishing_{false}, is_publishing_limit_{false};

  Mutex mutex_;
  std::array<std::shared_ptr<Worker>, kDuties + 1> workers_ ABSL_GUARDED_BY(mutex_);  // the last is for `regent move`
  std::shared_ptr<MoveLead> lead_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<MoveEndpoints> endpoints_ ABSL_GUARDED_BY(mutex_);

  // Owned by the loop:
  storage::MoveState state_;
  std::string difference_;
  bool is_ticking_ = false;
  uint64_t ticks_ = 0;
};

}  // namespace regent::server
