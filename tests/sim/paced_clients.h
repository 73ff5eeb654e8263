// What the clients of a simulated move from etcd and from kine have in common: their pace, their writes and their verdict.
#pragma once

#include <functional>
#include <memory>
#include <random>
#include <string>
#include <utility>

#include "tests/sim/simulated_etcd.h"

namespace regent::sim {

struct MoveClientCounters {
  uint64_t writes = 0, direct = 0, fenced = 0, reads = 0, events = 0, renewals = 0, denied = 0, compactions = 0;
};

class PacedClients {
 public:
  void UseCluster() { uses_cluster_ = true; }
  // The clients act every few milliseconds for a while, so that a switch meets calls in progress.
  void Hurry() {
    hurried_until_ = site_.now() + std::chrono::milliseconds(300);
    Step();
  }

  virtual const std::string& violation() const { return violation_; }  // the first wrong answer; empty: none
  const MoveClientCounters& counters() const { return counters_; }

 protected:
  PacedClients(Site& site, const char* name, uint64_t pause_milliseconds_max)
      : site_(site),
        random_(site.world().random()),
        loop_(site.world().scheduler.NewLoop(name)),
        pause_milliseconds_max_(pause_milliseconds_max) {}
  ~PacedClients() { loop_->Kill(); }

  // Calls Act now, and again after each random pause.
  void Step() {
    loop_->Cancel(timer_);
    const uint64_t pause = 1 + random_() % (site_.now() < hurried_until_ ? 8 : pause_milliseconds_max_);
    timer_ = loop_->PostAfter(std::chrono::milliseconds(pause), [this] { Step(); });
    Act();
  }
  virtual void Act() = 0;

  void Propose(api::Backend& side, api::WriteRequest request,
               std::function<void(const api::WriteResult&)> acknowledged) {
    side.ProposeAs(caller_, std::move(request), site_.now() + std::chrono::seconds(4),
                   [this, acknowledged = std::move(acknowledged)](const absl::StatusOr<api::WriteResult>& result) {
                     if (result.ok()) acknowledged(*result);
                     if (absl::IsDataLoss(result.status())) ++counters_.fenced;
                   });
  }

  void Violate(const std::string& what) {
    LOG(INFO) << "== " << what;
    if (violation_.empty()) violation_ = what;
  }

  Site& site_;
  std::mt19937_64 random_;
  bool uses_cluster_ = false;
  api::Identity caller_;  // of the writes
  MoveClientCounters counters_;

 private:
  const std::unique_ptr<SimulatedLoop> loop_;
  const uint64_t pause_milliseconds_max_;
  Loop::TimerId timer_ = Loop::TimerId::kNone;
  MonotonicTime hurried_until_;
  std::string violation_;
};

}  // namespace regent::sim
