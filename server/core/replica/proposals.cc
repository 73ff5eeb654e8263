#include "server/core/replica/proposals.h"

#include <algorithm>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

constexpr Duration kSlot = std::chrono::milliseconds(100);

// The first slot that begins after `deadline`.
int64_t SlotOf(MonotonicTime deadline) { return deadline.time_since_epoch() / kSlot + 1; }

}  // namespace

void Proposals::Add(std::vector<Proposal> proposals) {
  const MutexLock lock(mutex_);
  for (Proposal& proposal : proposals) {
    deadlines_[SlotOf(proposal.deadline)].push_back(proposal.sequence);
    if (kept_bytes_ + proposal.kept.size() > options_.proposals_waiting_bytes_max) proposal.kept = {};
    kept_bytes_ += proposal.kept.size();
    proposal.leaders = leaders_;
    const uint64_t sequence = proposal.sequence;
    const bool added = waiting_.emplace(sequence, std::move(proposal)).second;
    CHECK(added) << "sequence " << sequence << " was used twice";
  }
  metrics_.server_proposals_pending.Set(static_cast<double>(waiting_.size()));
}

uint64_t Proposals::CountLeader() {
  const MutexLock lock(mutex_);
  return ++leaders_;
}

void Proposals::Answer(uint64_t sequence, absl::StatusOr<api::WriteResult> result) {
  std::optional<Proposal> proposal = Remove(sequence);
  if (!proposal.has_value()) return;
  if (result.ok() || result.status() != api::ErrLeaderChanged() || !proposal->stamp.has_value())
    return Conclude(*proposal, End::kApplied)(std::move(result));
  proposal->may_be_hidden = false;
  std::vector<Proposal> one;
  one.push_back(*std::move(proposal));
  Return(std::move(one));
}

api::Done<api::WriteResult> Proposals::Take(uint64_t sequence) {
  std::optional<Proposal> proposal = Remove(sequence);
  return proposal.has_value() ? Conclude(*proposal, End::kApplied) : nullptr;
}

// As in etcd, a request that was applied counts as a success, whatever its answer was.
api::Done<api::WriteResult> Proposals::Conclude(Proposal& proposal, End end) {
  if (end == End::kFailed) metrics_.server_proposals_failed_total.Increment();
  requests_.request.Observe(proposal.kind, end == End::kApplied, loop_.Now() - proposal.begun);
  return std::move(proposal.done);
}

std::optional<Proposal> Proposals::Remove(uint64_t sequence) {
  const MutexLock lock(mutex_);
  auto found = waiting_.extract(sequence);
  if (found.empty()) return std::nullopt;  // its deadline expired, it has failed, or it was sent again
  kept_bytes_ -= found.mapped().kept.size();
  metrics_.server_proposals_pending.Set(static_cast<double>(waiting_.size()));
  return std::move(found.mapped());
}

std::vector<Proposal> Proposals::RemoveIf(absl::FunctionRef<bool(const Proposal&)> selects) {
  std::vector<uint64_t> sequences;
  {
    const MutexLock lock(mutex_);
    for (const auto& [sequence, proposal] : waiting_) {
      if (selects(proposal)) sequences.push_back(sequence);
    }
  }
  std::sort(sequences.begin(), sequences.end());  // the map's order is random
  std::vector<Proposal> removed;
  for (const uint64_t sequence : sequences) {
    if (std::optional<Proposal> proposal = Remove(sequence)) removed.push_back(*std::move(proposal));
  }
  return removed;
}

void Proposals::Return(std::vector<Proposal> proposals) {
  std::vector<Proposal> again;
  for (Proposal& proposal : proposals) {
    if (proposal.kept.empty() || proposal.may_be_hidden) {
      Fail(proposal, api::ErrLeaderChanged());
    } else {
      again.push_back(std::move(proposal));
    }
  }
  if (!again.empty()) send_again_(std::move(again));
}

void Proposals::OnLeaderChanged(uint64_t leaders) {
  if (PLANTED(options_.mutants.send_again_early))
    Return(RemoveIf([leaders](const Proposal& one) { return one.leaders < leaders && !one.kept.empty(); }));
  const auto fails = [leaders](const Proposal& one) {
    return one.leaders < leaders && !one.stamp.has_value() && !one.removes_this_member;
  };
  for (Proposal& proposal : RemoveIf(fails)) Fail(proposal, api::ErrLeaderChanged());
}

void Proposals::OnApplied(raft::Term applied) {
  if (std::exchange(applied_, applied) == applied) return;
  Return(RemoveIf([applied](const Proposal& one) { return one.stamp.has_value() && *one.stamp < applied; }));
}

// A write of the snapshot's own term may still find its entry.
void Proposals::OnSkipped(raft::Term applied) {
  {
    const MutexLock lock(mutex_);
    for (auto& [sequence, proposal] : waiting_) {
      if (proposal.stamp > applied || PLANTED(options_.mutants.send_again_after_snapshot)) continue;
      proposal.may_be_hidden = true;
    }
  }
  OnApplied(applied);
}

void Proposals::FailAll(const absl::Status& status) {
  for (Proposal& proposal : RemoveIf([](const Proposal&) { return true; })) Fail(proposal, status);
}

void Proposals::AnswerRemovals(const api::MembersResult& result) {
  for (Proposal& proposal : RemoveIf([](const Proposal& one) { return one.removes_this_member; }))
    Conclude(proposal, End::kApplied)(result);
}

void Proposals::FailOverdue() {
  std::vector<uint64_t> overdue;
  {
    const MutexLock lock(mutex_);
    if (waiting_.empty()) return deadlines_.clear();
    const auto end = deadlines_.upper_bound(loop_.Now().time_since_epoch() / kSlot);
    for (auto slot = deadlines_.begin(); slot != end; slot = deadlines_.erase(slot)) {
      for (const uint64_t sequence : slot->second) {
        if (waiting_.contains(sequence)) overdue.push_back(sequence);
      }
    }
  }
  for (const uint64_t sequence : overdue) {
    if (std::optional<Proposal> proposal = Remove(sequence)) Fail(*proposal, api::ErrTimeout());
  }
}

}  // namespace regent::server
