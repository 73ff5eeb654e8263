// Views of a cluster in words, for tests.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "server/healing/placement/view.h"

namespace regent::server {

// Each text describes one member; their ids are 1, 2, 3... It begins with the role, and more words may follow:
//
//   voter            votes and is able
//   standby          is able and ready
//   new              a standby that has started, but is not ready
//   absent           a standby that has never started
//
//   silent           is not able for a moment
//   lost             is not able for longer
//   slow drained     as in MemberView
//   leader           leads
//   zone=a step=300  zone and step time in microseconds
VotersView MakeView(std::initializer_list<std::string_view> members, size_t voters_max = 3);

// The same cluster after it has changed its voters.
VotersView WithVoters(VotersView view, const std::vector<raft::NodeId>& voters);

std::vector<uint64_t> Numbers(const std::vector<raft::NodeId>& ids);

}  // namespace regent::server
