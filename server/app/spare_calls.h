// What a spare offers its clients and its operator: all calls and commands go to a member. The server and the simulation both run it.
//
// Threads: any. Stop the loop and the channels before it is destroyed.
#pragma once

#include <memory>

#include "server/base/runtime/metrics.h"
#include "server/transport/forward/forwarder.h"
#include "server/transport/forward/spare_wire.h"

namespace regent::server {

class SpareCalls final : public api::Health {
 public:
  SpareCalls(Forwarder::Parts parts, Metrics& metrics) : parts_(std::move(parts)), metrics_(metrics) {}

  Forwarder& forwarder() { return forwarder_; }
  // `only_reads`: it has not come through the control socket.
  void HandleControl(const HttpRequest& request, bool only_reads, HttpDone done);
  void RefreshMetrics();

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
