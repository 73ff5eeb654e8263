// Finds the members whose data differs from that of the others, from the hashes of all members at the same revision. A
// pure function.
//
// It compares hashes only if they depend on the same compacted revision: a compaction changes the hash of equal data. As
// etcd does after a compaction, it trusts the data that a majority of all members has. The members that did not answer
// count, too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/base/planted/mutants.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

using HashAnswers = std::map<uint64_t, HashAnswer>;  // by member

// The revisions of a member that has applied everything that was committed when the last answer was given. No other
// member can be ahead of it. By default, they are unknown.
struct NewestRevisions {
  int64_t revision = std::numeric_limits<int64_t>::max();
  int64_t compacted = std::numeric_limits<int64_t>::max();
};

// Stands for the whole cluster if there are differences, but no majority that agrees. etcd uses it for the same alarm.
inline constexpr uint64_t kWholeCluster = 0;

// `members`: the number of all members. `answers`: those with an outcome other than kDone are ignored.
std::set<uint64_t> FindDifferentMembers(const HashAnswers& answers, size_t members, const NewestRevisions& newest,
                                        const NodeMutants& mutants = {});

// The only member that differs, if at least two voters that are a majority agree with each other. nullopt: there is none.
std::optional<uint64_t> FindOutvotedMember(const HashAnswers& answers, const std::vector<raft::NodeId>& voters,
                                           const NewestRevisions& newest, const NodeMutants& mutants = {});

}  // namespace regent::server
