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

#include "tests/sim/paced_clients.h"

namespace regent::sim {

class MoveClients final : public PacedClients {
 public:
  static constexpr SourceKind kSource = SourceKind::kEtcd;

  MoveClients(Site& site, SimulatedEtcd& etcd);

  void EnableUsers();
  void Compact(api::Backend& side, int64_t kept);
  // Adds a role directly. The fence does not stop that, so it only counts if the source has none afterwards.
  void AddRole();

  // The first wrong answer, or else a contradiction in the history of the writes; empty: none.
  const std::string& violation() const override {
    return PacedClients::violation().empty() ? ledger_.contradiction() : PacedClients::violation();
  }
  // What the side that takes writes lacks; empty: nothing. REQUIRES: it has applied all that is acknowledged.
  std::string FindLoss(const storage::StateMachine& store) const;

 private:
  class Watcher;
  static constexpr int64_t kShortTtl = 4;

  void Act() override;
  void Write(api::Backend& side, bool is_direct);
  void Delete(api::Backend& side);
  void Grant(api::Backend& side);
  void Read(api::Backend& side);
  void Renew(api::Backend& side);
  void WriteWithoutRights(api::Backend& side);

  SimulatedEtcd& etcd_;
  bool has_users_ = false;
  Ledger ledger_;
  int64_t last_number_ = 0;
  std::set<std::string> deletable_, deleted_, roles_;
  std::set<int64_t> leases_;  // long ones, whose TTL is their ID
  int64_t short_lease_ = 0;
  MonotonicTime short_lease_until_;
  std::shared_ptr<Watcher> watcher_;
  std::unique_ptr<api::WatchStream> watch_;
};

}  // namespace regent::sim
