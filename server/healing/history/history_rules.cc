#include "server/healing/history/history_rules.h"

#include <algorithm>
#include <iterator>

#include "raft/planted_bug.h"

namespace regent::server {

bool Conflicts(const std::vector<raft::TermRun>& terms, raft::Index applied, raft::LogEnd entry) {
  if (terms.empty()) return false;
  // Terms never fall within a log.
  if (entry.index < terms.front().first) return entry.term > terms.front().term;
  if (entry.index > std::max(applied, terms.back().first)) return entry.term < terms.back().term;
  const auto later = std::upper_bound(terms.begin(), terms.end(), entry.index,
                                      [](raft::Index index, const raft::TermRun& run) { return index < run.first; });
  return std::prev(later)->term != entry.term;
}

bool Conflicts(const std::vector<storage::TermFingerprint>& own, storage::TermFingerprint other) {
  if (own.empty() || other.term < own.front().term || other.term > own.back().term) return false;
  return std::ranges::find(own, other) == own.end();
}

bool Contains(const std::vector<raft::TermRun>& terms, raft::Index applied, const TermSpan& span) {
  const auto run = std::ranges::find(terms, span.term, &raft::TermRun::term);
  if (run == terms.end() || run->first != span.first) return false;
  return std::next(run) == terms.end() ? span.last <= applied : span.last < std::next(run)->first;
}

raft::LogEnd ChooseFloor(const FloorFacts& facts, const NodeMutants& mutants) {
  constexpr raft::LogEnd kNoLog{{UINT64_MAX}, {UINT64_MAX}};
  if (facts.awaits_reports && !PLANTED(mutants.vote_before_reports)) return kNoLog;
  const raft::LogEnd applied = PLANTED(mutants.vote_below_applied) ? raft::LogEnd() : facts.applied;
  if (!facts.outdated || PLANTED(mutants.vote_when_outdated)) return applied;
  return std::max(applied, facts.best_log.value_or(kNoLog));
}

HistorySummaryResult EvaluateHistorySummary(const HistorySummary& own, const HistorySummary& other,
                                            const HistorySummaryFacts& facts) {
  // A restore changes the keys, and on another machine also the cluster ID.
  if (other.origin != own.origin)
    return other.has_leader ? HistorySummaryResult::kOtherRestore : HistorySummaryResult::kNothing;
  if (other.cluster_id != own.cluster_id) return HistorySummaryResult::kNothing;
  if (facts.was_left_behind) return other.has_leader ? HistorySummaryResult::kOlder : HistorySummaryResult::kNothing;
  if (other.has_stopped && other.epoch.entry < own.epoch.entry) return HistorySummaryResult::kOlder;
  if (facts.has_known_key && other.continued_without.has_value()) return HistorySummaryResult::kLeftBehind;
  const bool do_both_serve = own.has_leader && other.has_leader && facts.is_ready;
  // A recovery on the small side of a partition must not stop the majority (left_behind.h), so both sides only report it.
  if (other.epoch.left_behind != own.epoch.left_behind) {
    if (!do_both_serve) return HistorySummaryResult::kNothing;
    // One of two members may be about to apply the recovery. Or the recovered node has an old disk, and is still listed.
    if (other.epoch.recovered_in < own.epoch.recovered_in) {
      if (!facts.is_member) return HistorySummaryResult::kOlder;
      const bool awaits_data = other.epoch.entry == raft::LogEnd{};
      return awaits_data ? HistorySummaryResult::kNothing : HistorySummaryResult::kLagsOrOlder;
    }
    return facts.is_member ? HistorySummaryResult::kLagsOrOtherRecovery : HistorySummaryResult::kOtherRecovery;
  }
  if (!facts.has_known_key)
    return do_both_serve && IsBehind(own.epoch, other.epoch) ? HistorySummaryResult::kLagsOrLaterOfStranger
                                                             : HistorySummaryResult::kNothing;
  // A member that returns alone is no second cluster. Its reports show what it has applied.
  if (facts.is_member && !other.has_leader) return HistorySummaryResult::kNothing;
  // It does not believe this member if all nodes of this side have joined since its data was written.
  if (do_both_serve && IsBehind(other.epoch, own.epoch)) return HistorySummaryResult::kLagsOrOlder;
  // After a power failure, the store can be empty until the log is replayed.
  const bool is_empty = own.epoch.entry == raft::LogEnd{} && other.epoch.entry != raft::LogEnd{};
  if (!is_empty && !IsBehind(own.epoch, other.epoch)) return HistorySummaryResult::kNothing;
  const bool has_own_log = own.log_end.has_value() && other.log_end == own.log_end;
  const bool is_welcome = other.has_leader && !other.members.empty();
  // An old image begins with a start. A member that has served since its start was only cut off, and a new copy would not help it.
  return has_own_log && is_welcome && !facts.is_member && !facts.is_ready ? HistorySummaryResult::kLaterWithOwnLog
                                                                          : HistorySummaryResult::kLater;
}

}  // namespace regent::server
