#include "server/healing/repair/different_members.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/planted_bug.h"

namespace regent::server {
namespace {

// Members with the same claim agree with each other. Adds all of them except the majority, which `untrusted` cannot be.
template <typename Claim>
void AddMinority(const std::map<Claim, std::vector<uint64_t>>& claims, size_t members, std::set<uint64_t>& different,
                 std::optional<Claim> untrusted = std::nullopt) {
  if (claims.size() < 2) return;
  const auto majority = std::find_if(claims.begin(), claims.end(),
                                     [members](const auto& claim) { return claim.second.size() > members / 2; });
  if (majority == claims.end() || majority->first == untrusted) {
    different.insert(kWholeCluster);
    return;
  }
  for (auto claim = claims.begin(); claim != claims.end(); ++claim) {
    if (claim != majority) different.insert(claim->second.begin(), claim->second.end());
  }
}

}  // namespace

std::set<uint64_t> FindDifferentMembers(const HashAnswers& answers, size_t members, const NewestRevisions& newest,
                                        const NodeMutants& mutants) {
  const auto is_done = [](const auto& one) { return one.second.outcome == HashAnswer::Outcome::kDone; };
  if (PLANTED(mutants.compare_needs_all) && std::cmp_less(std::ranges::count_if(answers, is_done), members)) return {};
  std::map<int64_t, std::map<uint32_t, std::vector<uint64_t>>> by_hash;  // by the compacted revision, then by the hash
  std::map<bool, std::vector<uint64_t>> by_progress;                     // true: it is ahead, which is impossible
  for (const auto& [member, answer] : answers) {
    if (answer.outcome != HashAnswer::Outcome::kDone) continue;
    const int64_t compacted = PLANTED(mutants.compare_across_compactions) ? 0 : answer.compacted;
    by_hash[compacted][answer.hash].push_back(member);
    by_progress[answer.revision > newest.revision || answer.compacted > newest.compacted].push_back(member);
  }
  std::set<uint64_t> different;
  // Members that lack the revision have not shown that they have the same data.
  for (const auto& [compacted, hashes] : by_hash) AddMinority(hashes, members, different, {HashAnswer::kLackingHash});
  AddMinority(by_progress, members, different);
  return different;
}

std::optional<uint64_t> FindOutvotedMember(const HashAnswers& answers, const std::vector<raft::NodeId>& voters,
                                           const NewestRevisions& newest, const NodeMutants& mutants) {
  HashAnswers done = answers;
  std::erase_if(done, [](const auto& one) { return one.second.outcome != HashAnswer::Outcome::kDone; });
  for (const auto& entry : done) {
    const uint64_t suspect = entry.first;
    const HashAnswer& own = entry.second;
    HashAnswers rest = done;
    rest.erase(suspect);
    if (!FindDifferentMembers(rest, rest.size(), newest, mutants).empty()) continue;
    const auto against = static_cast<size_t>(std::count_if(voters.begin(), voters.end(), [&](raft::NodeId voter) {
      const auto other = rest.find(voter.value);
      return other != rest.end() && other->second.compacted == own.compacted && other->second.hash != own.hash &&
             other->second.hash != HashAnswer::kLackingHash;
    }));
    if (against >= 2 && against > voters.size() / 2) return suspect;
    if (against > 0 && PLANTED(mutants.replace_without_majority)) return suspect;
  }
  return std::nullopt;
}

}  // namespace regent::server
