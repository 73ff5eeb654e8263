// Others who use the source of a simulated move, and whom the operator has forgotten:
//   * a client that holds a lock, and renews its lease directly. The cluster must not serve without that lock;
//   * a second cluster that switches. At most one of the two may serve.
#pragma once

#include <memory>
#include <string>

#include "tests/sim/simulated_etcd.h"

namespace regent::sim {

class ForgottenUsers {
 public:
  ForgottenUsers(Site& site, SimulatedEtcd& etcd);
  ~ForgottenUsers() { loop_->Kill(); }

  void TakeLock();  // REQUIRES: the source serves
  bool is_holding() const { return is_holding_; }
  void StopHolder() { is_holding_ = false; }

  void SwitchRivalAfter(Duration delay);
  // Gives its switch up. True: nothing of it is left.
  bool StopRival();

  // With the store of the cluster's leader, while that serves.
  void CheckServing(const storage::StateMachine& store);
  const std::string& violation() const { return violation_; }

 private:
  void Renew();
  void Propose(api::WriteRequest request, std::function<void()> acknowledged);

  Site& site_;
  SimulatedEtcd& etcd_;
  const std::unique_ptr<SimulatedLoop> loop_;
  bool is_holding_ = false;
  MonotonicTime held_until_;
  bool has_rival_ = false, rival_serves_ = false;
  std::string violation_;
};

}  // namespace regent::sim
