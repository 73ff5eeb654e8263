// The clients of a simulated move from kine. Each write creates or deletes one key, which is never written again. Whichever side answers:
//   * each key that a write, a read or a watch has shown stays, with that revision, and no other key has the same one;
//   * a linearizable read has all that was shown before it;
//   * a watch that resumes from its last revision gets each event once;
//   * a lease can be used after the switch.
// The source also makes revisions of its own, before and after the switch, and leaves some out of its watch.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/paced_clients.h"

namespace regent::sim {

// The functions are those of MoveClients.
class KineClients final : public PacedClients {
 public:
  static constexpr SourceKind kSource = SourceKind::kKine;

  KineClients(Site& site, SimulatedEtcd& kine);

  void Compact(api::Backend& side, int64_t kept);
  // kine has no record of a lease without keys, so a recovery of the cluster can lose it.
  void OnClusterLoss() { leases_.clear(); }

  std::string FindLoss(const storage::StateMachine& store) const;

 private:
  class Watcher;

  void Act() override;
  void Create(api::Backend& side);
  void Delete(api::Backend& side);
  void Read(api::Backend& side);
  void OnShown(const std::string& change, int64_t revision);

  SimulatedEtcd& kine_;
  std::string last_key_ = "/";
  std::map<int64_t, std::string> changes_;    // by revision: a key, or "-" and a key
  std::map<std::string, int64_t> revisions_;  // by change
  std::set<std::string> doomed_;              // their delete was sent
  std::set<int64_t> leases_, events_;
  std::vector<std::shared_ptr<Watcher>> watchers_;
  std::unique_ptr<api::WatchStream> watch_;
};

}  // namespace regent::sim
