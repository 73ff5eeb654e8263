#include "server/transport/peer/questions.h"

#include <memory>
#include <utility>

namespace regent::server {

absl::StatusOr<ClusterMembers> RefuseForeignList(absl::StatusOr<ClusterMembers> list, uint64_t cluster_id,
                                                 uint64_t origin) {
  const bool is_foreign = list.ok() && (list->cluster_id != cluster_id || list->origin != origin);
  if (is_foreign) return absl::UnavailableError("a member of another cluster answers there");
  return list;
}

void AskAllForMembers(Questions& questions, const std::vector<api::Member>& nodes,
                      std::chrono::milliseconds timeout_each, Loop& loop, absl::AnyInvocable<void(MemberLists)> done) {
  if (nodes.empty()) return done({});
  struct Poll {
    MemberLists lists;
    size_t missing = 0;
    absl::AnyInvocable<void(MemberLists)> done;
  };
  const auto poll = std::make_shared<Poll>(Poll{MemberLists(nodes.size()), nodes.size(), std::move(done)});
  for (size_t i = 0; i < nodes.size(); ++i) {
    questions.AskForMembers(nodes[i], timeout_each, loop, [poll, i](absl::StatusOr<ClusterMembers> list) {
      poll->lists[i] = std::move(list);
      if (--poll->missing == 0) poll->done(std::move(poll->lists));
    });
  }
}

}  // namespace regent::server
