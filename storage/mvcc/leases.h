// The replicated state of leases: their ttl and the attached keys. The expiry is decided elsewhere (server/core/kv) and
// arrives as a command.
//
//   row 'm' 'l' id:8        -> ttl:v [remaining:v era:v]   the ttl is also held in memory; the checkpoint needs command format 13
//   row 'm' 'k' id:8 key    -> empty                 only in the engine; changes are in memory until they are written
//
// The second kind of row is a link. Changes become rows when an entry ends (WriteRows). The intermediate batches of a large
// entry contain links, too (WriteLinks), but no ttl. Invariant: the link (id, key) exists exactly if the newest version of the
// key is live and has this lease.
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
  const absl::btree_map<int64_t, int64_t>& ttls() const { return ttls_; }

  void Grant(int64_t id, int64_t ttl);
  // As api::LeaseCheckpointRequest. False: there is no such lease, or `remaining` is not between 0 and its ttl.
  bool Checkpoint(int64_t id, int64_t remaining, uint64_t era);
  // Skips those of other eras. Reads the engine. REQUIRES: all changes are written.
  void VisitCheckpoints(uint64_t era, absl::FunctionRef<void(int64_t id, int64_t remaining)> visit) const;
  // REQUIRES: no key is attached to the lease, or it is granted again at once.
  void Remove(int64_t id);

  void Attach(int64_t id, std::string_view key);
  void Detach(int64_t id, std::string_view key);
  // Visits the lease's keys from `from` on, in ascending order, until `visit` returns false. `visit` must not change links.
  void VisitKeys(int64_t id, std::string_view from, absl::FunctionRef<bool(std::string_view key)> visit) const;

  // Adds the rows of all changes since the last call to `batch`.
  void WriteRows(Batch& batch);
  // The same for the links only; false if there are none. REQUIRES: the batch is written before the next VisitKeys.
  bool WriteLinks(Batch& batch);
  // Call after the batches of all previous WriteRows calls have been written to the engine.
  void Written() { in_batch_.clear(); }

 private:
  using Rows = std::map<std::string, std::optional<std::string>, std::less<>>;  // nullopt: delete the row

  const Engine& engine_;
  absl::btree_map<int64_t, int64_t> ttls_;
  Rows noted_;
  Rows in_batch_;
};

}  // namespace regent::storage
