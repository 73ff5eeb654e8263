#include "server/replica/proposals.h"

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
  for (Proposal& proposal : proposals) {
    deadlines_[SlotOf(proposal.deadline)].push_back(proposal.sequence);
    if (kept_bytes_ + proposal.kept.size() > options_.proposals_waiting_bytes_max) proposal.kept = {};
    kept_bytes_ += proposal.kept.size();
    const uint64_t sequence = proposal.sequence;
    const bool added = waiting_.emplace(sequence, std::move(proposal)).second;
    CHECK(added) << "sequence " << sequence << " was used twice";
  }
  metrics_.server_proposals_pending.Set(static_cast<double>(waiting_.size()));
  StartTimer();
}

void Proposals::Answer(uint64_t sequence, absl::StatusOr<api::WriteResult> result) {
  if (!result.ok() && result.status() == api::ErrLeaderChanged()) {
    const auto found = waiting_.find(sequence);
    if (found != waiting_.end() && found->second.stamp.has_value()) return Return({sequence});
  }
  if (api::Done<api::WriteResult> done = Take(sequence)) done(std::move(result));
}

void Proposals::Fail(uint64_t sequence, const absl::Status& status) {
  metrics_.server_proposals_failed_total.Increment();
  if (api::Done<api::WriteResult> done = Take(sequence, End::kFailed)) done(status);
}

api::Done<api::WriteResult> Proposals::Take(uint64_t sequence, End end) {
  if (!waiting_.contains(sequence)) return nullptr;  // its deadline expired, it has failed, or it was sent again
  Proposal proposal = Remove(sequence);
  // As in etcd, a request that was applied counts as a success, whatever its answer was.
  requests_.request.Observe(proposal.kind, end == End::kApplied, loop_.Now() - proposal.begun);
  return std::move(proposal.done);
}

Proposal Proposals::Remove(uint64_t sequence) {
  Proposal proposal = std::move(waiting_.extract(sequence).mapped());
  kept_bytes_ -= proposal.kept.size();
  metrics_.server_proposals_pending.Set(static_cast<double>(waiting_.size()));
  return proposal;
}

std::vector<uint64_t> Proposals::Select(absl::FunctionRef<bool(const Proposal&)> selects) const {
  std::vector<uint64_t> sequences;
  for (const auto& [sequence, proposal] : waiting_) {
    if (selects(proposal)) sequences.push_back(sequence);
  }
  std::sort(sequences.begin(), sequences.end());  // the map's order is random
  return sequences;
}

void Proposals::Return(const std::vector<uint64_t>& sequences) {
  std::vector<Proposal> again;
  for (const uint64_t sequence : sequences) {
    if (waiting_.at(sequence).kept.empty()) {
      Fail(sequence, api::ErrLeaderChanged());
    } else {
      again.push_back(Remove(sequence));
    }
  }
  if (!again.empty()) send_again_(std::move(again));
}

void Proposals::OnLeaderChanged() {
  if (PLANTED(options_.mutants.send_again_early)) Return(Select([](const Proposal& one) { return !one.kept.empty(); }));
  const auto fails = [](const Proposal& one) { return !one.stamp.has_value() && !one.removes_this_member; };
  for (const uint64_t sequence : Select(fails)) Fail(sequence, api::ErrLeaderChanged());
}

void Proposals::OnApplied(raft::Term applied) {
  if (std::exchange(applied_, applied) == applied) return;
  Return(Select([applied](const Proposal& one) { return one.stamp.has_value() && *one.stamp < applied; }));
}

// A write of the snapshot's own term may still find its entry.
void Proposals::OnSkipped(raft::Term applied) {
  for (auto& [sequence, proposal] : waiting_) {
    if (proposal.stamp > applied || PLANTED(options_.mutants.send_again_after_snapshot)) continue;
    kept_bytes_ -= std::exchange(proposal.kept, {}).size();
  }
  OnApplied(applied);
}

void Proposals::FailAll(const absl::Status& status) {
  for (const uint64_t sequence : Select([](const Proposal&) { return true; })) Fail(sequence, status);
}

void Proposals::AnswerRemovals(const api::MembersResult& result) {
  for (const uint64_t sequence : Select([](const Proposal& one) { return one.removes_this_member; }))
    Answer(sequence, result);
}

void Proposals::StartTimer() {
  if (timer_running_ || deadlines_.empty()) return;
  timer_running_ = true;
  loop_.PostAfter(kSlot, [this] {
    timer_running_ = false;
    Sweep();
    StartTimer();
  });
}

void Proposals::Sweep() {
  if (waiting_.empty()) return deadlines_.clear();
  const int64_t now = loop_.Now().time_since_epoch() / kSlot;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const std::vector<uint64_t> sequences = std::move(deadlines_.begin()->second);
    deadlines_.erase(deadlines_.begin());
    for (const uint64_t sequence : sequences) {
      if (waiting_.contains(sequence)) Fail(sequence, api::ErrTimeout());
    }
  }
}

}  // namespace regent::server
