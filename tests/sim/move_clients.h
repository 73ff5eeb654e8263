// The clients of a simulated move. They use all members, and some still use the source directly. Whichever side answers:
//   * the writes form one history (ledger.h), and a linearizable read has all that were acknowledged before it;
//   * a watch that resumes from its last revision gets each event once;
//   * a lease lasts for its TTL after each renewal, and deleted keys stay deleted;
//   * a user without rights changes nothing.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "tests/sim/simulated_etcd.h"

namespace regent::sim {

struct MoveClientCounters {
  uint64_t writes = 0, direct = 0, fenced = 0, reads = 0, events = 0, renewals = 0, denied = 0, compactions = 0;
};

class MoveClients {
 public:
  static constexpr SourceKind kSource = SourceKind::kEtcd;

  MoveClients(Site& site, SimulatedEtcd& etcd);
  ~MoveClients();

  void EnableUsers();
  void UseCluster() { uses_cluster_ = true; }
  void Hurry() { hurried_until_ = site_.now() + std::chrono::milliseconds(300), Act(); }  // for a switch
  void Compact(api::Backend& side, int64_t kept);
  // Adds a role directly. The fence does not stop that, so it only counts if the source has none afterwards.
  void AddRole();

  // The first wrong answer; empty: none.
  const std::string& violation() const { return violation_.empty() ? ledger_.contradiction() : violation_; }
  // What the side that takes writes lacks; empty: nothing. REQUIRES: it has applied all that is acknowledged.
  std::string FindLoss(const storage::StateMachine& store) const;
  const MoveClientCounters& counters() const { return counters_; }

 private:
  class Watcher;
  static constexpr int64_t kShortTtl = 4;

  void Act();
  void Write(api::Backend& side, bool is_direct);
  void Delete(api::Backend& side);
  void Grant(api::Backend& side);
  void Read(api::Backend& side);
  void Renew(api::Backend& side);
  void WriteWithoutRights(api::Backend& side);
  void Propose(api::Backend& side, api::WriteRequest request,
               std::function<void(const api::WriteResult&)> acknowledged);
  void Violate(const std::string& what);

  Site& site_;
  SimulatedEtcd& etcd_;
  std::mt19937_64 random_;
  const std::unique_ptr<SimulatedLoop> loop_;
  Loop::TimerId timer_ = Loop::TimerId::kNone;
  MonotonicTime hurried_until_;
  bool uses_cluster_ = false, has_users_ = false;
  Ledger ledger_;
  int64_t last_number_ = 0;
  std::set<std::string> deletable_, deleted_, roles_;
  std::set<int64_t> leases_;  // long ones, whose TTL is their ID
  int64_t short_lease_ = 0;
  MonotonicTime short_lease_until_;
  std::shared_ptr<Watcher> watcher_;
  std::unique_ptr<api::WatchStream> watch_;
  std::string violation_;
  MoveClientCounters counters_;
};

}  // namespace regent::sim
