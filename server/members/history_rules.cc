#include "server/members/history_rules.h"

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

raft::LogEnd ChooseFloor(const FloorFacts& facts, const NodeMutants& mutants) {
  constexpr raft::LogEnd kNoLog{{UINT64_MAX}, {UINT64_MAX}};
  if (facts.awaits_reports && !PLANTED(mutants.vote_before_reports)) return kNoLog;
  const raft::LogEnd applied = PLANTED(mutants.vote_below_applied) ? raft::LogEnd() : facts.applied;
  if (!facts.outdated || PLANTED(mutants.vote_when_outdated)) return applied;
  return std::max(applied, facts.best_log.value_or(kNoLog));
}

}  // namespace regent::server
