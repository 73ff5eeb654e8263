// What the apply loop tells the features about a batch of applied entries. A batch that changes only keys, leases, users or
// members is not reported, so ordinary writes cost the features nothing.
#pragma once

#include <string>
#include <vector>

namespace regent::server {

struct AppliedChange {
  bool is_store_replaced = false;  // by a snapshot, so anything may have changed, although the other fields are not set
  bool is_compacted = false;  // the compacted revision has risen, and the purge of the old versions has not begun yet
  bool archive_changed = false;           // the replicated state of the archive
  bool move_changed = false;              // the replicated state of the live move
  std::vector<std::string> move_reports;  // as in storage::ApplyOutcome
};

}  // namespace regent::server
