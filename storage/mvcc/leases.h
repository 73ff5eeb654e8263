// Stores the replicated state of etcd's leases: each lease's TTL in seconds, and the keys that are attached to it. The
// state machine has no clock, so the leader decides when a lease expires (server/core/kv), and the expiry arrives as a
// command.
//
//   row 'm' 'l' id:8      -> ttl:v [remaining:v era:v]   a lease; its TTL is also held in memory
//   row 'm' 'k' id:8 key  -> empty                       a *link* from a lease to a key; in memory only until written
//
// ":8" is a number of eight bytes, and ":v" a varint. The part in brackets is a *checkpoint*, from command format 13
// on: the seconds that the lease had left, so that a new leader need not grant the full TTL again. Disaster recovery
// may lose the entry that removed a checkpoint, and the stale checkpoint would expire the lease too early. Every such
// recovery removes members. So a checkpoint is valid only in its *era*: the number of members that have been removed so
// far.
//
// Changes are collected in memory, and become rows when a log entry ends (WriteRows). A large entry is written in
// several batches; the intermediate ones contain links, too (WriteLinks), but no TTL. Invariant: the link (id, key)
// exists exactly if the newest version of the key is live and has this lease.
//
// Owner: the apply loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "api/contract/types.h"
#include "storage/engine/engine.h"

namespace regent::storage {

// Parses the value of a lease row; nullopt: malformed.
std::optional<int64_t> ParseLeaseTtl(std::string_view value);

class Leases {
 public:
  explicit Leases(const Engine& engine);

  bool Contains(int64_t id) const { return ttls_.contains(id); }
  // The TTL of each lease, by its ID.
  const absl::btree_map<int64_t, int64_t>& ttls() const { return ttls_; }

  void Grant(int64_t id, int64_t ttl);
  // Records that the lease has `remaining` seconds left; 0 removes its checkpoint. Returns false if there is no such
  // lease, or if `remaining` is not between 0 and its TTL.
  bool Checkpoint(int64_t id, int64_t remaining, uint64_t era);
  // Visits the checkpoints of this era. Reads the engine. REQUIRES: all changes are written.
  void VisitCheckpoints(uint64_t era, absl::FunctionRef<void(int64_t id, int64_t remaining)> visit) const;
  // REQUIRES: no key is attached to the lease, or it is granted again at once.
  void Remove(int64_t id);

  void Attach(int64_t id, std::string_view key);
  void Detach(int64_t id, std::string_view key);
  // Visits the lease's keys from `from` on, in ascending order, until `visit` returns false. `visit` must not change
  // links.
  void VisitKeys(int64_t id, std::string_view from, absl::FunctionRef<bool(std::string_view key)> visit) const;

  // Adds the rows of all changes since the last call to `batch`.
  void WriteRows(Batch& batch);
  // Like WriteRows, but only for the links. REQUIRES: the batch is written before the next VisitKeys.
  void WriteLinks(Batch& batch);
  // Call after the batches of all previous WriteRows calls have been written to the engine.
  void Written() { in_batch_.clear(); }

 private:
  using Rows = std::map<std::string, std::optional<std::string>, std::less<>>;  // nullopt: delete the row

  const Engine& engine_;
  absl::btree_map<int64_t, int64_t> ttls_;
  Rows noted_;     // changes that are not yet in a batch
  Rows in_batch_;  // changes in a batch that may not be written yet
};

}  // namespace regent::storage
