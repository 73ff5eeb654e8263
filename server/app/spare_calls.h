// Handles the requests that reach a *spare*, a node without data. The spare forwards its clients' calls and its
// operator's commands to a member, and answers health checks from what the members tell it. The real server and the
// deterministic simulation both run this class.
//
// Threads: any. Stop the forwarder's loop and its channels to the members before this object is destroyed.
#pragma once

#include <memory>

#include "server/base/runtime/metrics.h"
#include "server/transport/forward/forwarder.h"
#include "server/transport/forward/spare_wire.h"

namespace regent::server {

class SpareCalls final : public api::Health {
 public:
  SpareCalls(Forwarder::Parts parts, Metrics& metrics) : parts_(std::move(parts)), metrics_(metrics) {}

  // Provides the API's methods for the clients, each of which forwards its call.
  Forwarder& forwarder() { return forwarder_; }
  // Forwards an operator's HTTP request to a member. The spare answers /metrics itself, and refuses /recover and
  // /backup, which need data. `only_reads`: the request has not come through the local control socket, so the member
  // allows only the paths that any reader of the metrics may use.
  void HandleControl(const HttpRequest& request, bool only_reads, HttpDone done);
  // Updates the gauges about the cluster from a member's last answer. Call it before each scrape.
  void RefreshMetrics();

  // For health checks. Range and Status ask a member; the other functions use the last answer, or are constant. Range
  // ignores `request`, and only tests that a member answers a read.
  bool HasLeader() const override;
  bool ShowsState() const override { return false; }  // a spare is alive, whatever the members do
  bool KeepsStandbys() const override { return true; }
  bool IsDowngraded() const override;
  std::shared_ptr<const api::AuthState> auth() const override;
  void Range(api::RangeRequest request, MonotonicTime deadline, api::Done<api::RangeResult> done) override;
  void Status(api::Done<api::StatusResult> done) override;

 private:
  const Forwarder::Parts parts_;
  Metrics& metrics_;
  mutable Forwarder forwarder_{parts_};
};

}  // namespace regent::server
