// The writes that a site has acknowledged. Each one creates a key of its own, and puts one key that all share. The version of that
// key counts the writes of a history, so two histories acknowledge the same version, or a lower one after a higher one.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "api/contract/results.h"
#include "storage/state/state_machine.h"
#include "tests/sim/disks.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

class Ledger {
 public:
  static constexpr char kSharedKey[] = "counter";
  using Numbers = std::set<uint64_t>;
  struct Write {
    uint64_t number = 0;
    uint64_t era = 0;
    int64_t after_version = 0;  // the highest that was acknowledged when it began
  };

  static std::string KeyOf(uint64_t number);
  static api::TxnRequest RequestOf(const Write& write);
  // Adds the writes whose keys are durable anywhere on the data disk: in a log, a store, or data that was moved aside.
  static void FindWrites(const Disks& disks, Numbers& found);

  Write Begin() { return {++begun_, era_, version_}; }
  void OnAcknowledged(const Write& write, const api::TxnResult& result, MonotonicTime now);

  uint64_t begun() const { return begun_; }
  uint64_t acknowledged() const { return acknowledged_; }
  int64_t revision() const { return revision_; }  // the highest
  // The first sign of two histories or of a loss; empty: none.
  const std::string& contradiction() const { return contradiction_; }

  // The writes that every member must have.
  const Numbers& kept() const { return kept_; }
  static Numbers MissingIn(const storage::View& store, const Numbers& writes);
  static bool HasRepeated(const storage::View& store);  // a write has taken effect twice
  // Goes on with the history of this store, whatever was acknowledged before. The lost writes still need a copy.
  void ContinueWith(const storage::View& store);

  // A write that needs a copy and is not among `found`; 0: none.
  uint64_t FindUncopied(const Numbers& found) const;
  // A fault has destroyed data. Nodes cannot know that they have the last copy of a write that was acknowledged since `recent`.
  void OnDestroyed(const Numbers& before, const Numbers& left, MonotonicTime recent);
  // A disk has gone back to an image. That may have a write which was not committed yet, and which a new leader then overwrites.
  void OnRolledBack(MonotonicTime image_at);

 private:
  uint64_t begun_ = 0, acknowledged_ = 0;
  uint64_t era_ = 0;  // counts ContinueWith
  int64_t version_ = 0, revision_ = 0;
  std::set<int64_t> versions_;
  Numbers kept_;
  std::map<uint64_t, MonotonicTime> copied_;  // the writes that need a copy, and when they were acknowledged
  Numbers destroyed_;  // a fault took their last copy, perhaps while the acknowledgement was on its way
  std::string contradiction_;
};

}  // namespace regent::sim
