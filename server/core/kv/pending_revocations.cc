#include "server/core/kv/pending_revocations.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "storage/state/command.h"

namespace regent::server {

void PendingRevocations::Update(const LogBounds& log, EntryAt entry_at) {
  if (log.term != term_) *this = PendingRevocations();
  term_ = log.term;
  applied_ = log.applied;
  for (; !by_index_.empty() && by_index_.front().first <= applied_; by_index_.pop_front()) {
    leases_.erase(by_index_.front().second);
  }
  read_through_ = std::max(read_through_, applied_);
  while (read_through_ < log.last) {
    ++read_through_.value;
    if (const raft::Entry* entry = entry_at(read_through_); entry != nullptr) {
      Read(*entry);
    } else {
      any_lease_through_ = read_through_;
    }
  }
}

void PendingRevocations::Read(const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kConfiguration || entry.data.empty()) return;
  const std::optional<std::vector<api::LeaseId>> revoked = storage::LeasesRevokedBy(entry.data);
  if (!revoked.has_value()) {
    any_lease_through_ = entry.index;
    return;
  }
  for (const api::LeaseId id : *revoked) by_index_.emplace_back(entry.index, leases_.insert(id));
}

}  // namespace regent::server
