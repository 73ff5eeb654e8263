#include "server/transport/peer/introductions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

bool Contains(const std::vector<api::Member>& members, uint64_t id) {
  return std::any_of(members.begin(), members.end(), [&](const api::Member& member) { return member.id == id; });
}

}  // namespace

void Introductions::SetMembers(std::vector<api::Member> members) {
  members_ = std::move(members);
  Announce();
}

void Introductions::Announce() {
  std::erase_if(introduced_, [&](const api::Member& member) {
    return Contains(members_, member.id) || environment_.was_removed(member.id);
  });
  std::vector<api::Member> all = members_;
  all.insert(all.end(), introduced_.begin(), introduced_.end());
  environment_.on_members(all);
}

void Introductions::OnUnknownPeer() {
  if (PLANTED(environment_.mutants.no_introductions)) return;
  environment_.loop.Post([this] { Ask(); });
}

void Introductions::Ask() {
  if (asking_ || environment_.loop.Now() < next_at_) return;
  std::vector<api::Member> others;
  std::copy_if(members_.begin(), members_.end(), std::back_inserter(others),
               [&](const api::Member& member) { return member.id != environment_.self && !member.peer_urls.empty(); });
  if (others.empty()) return;
  asking_ = true;
  environment_.ask(others[asked_++ % others.size()],
                   [this](const absl::StatusOr<ClusterMembers>& answer) { OnAnswer(answer); });
}

void Introductions::OnAnswer(const absl::StatusOr<ClusterMembers>& answer) {
  asking_ = false;
  next_at_ = environment_.loop.Now() + kInterval;
  if (!answer.ok()) {
    if (++unanswered_ % std::max<size_t>(members_.size(), 1) != 0) return;
    LOG_EVERY_N(WARNING, 10)
        << "an unknown member wants to connect, but no known member confirms it. If all members that "
           "this one knows have left the cluster, this one must join again: regent join"
        << Field("error", std::string(answer.status().message()));
    return;
  }
  unanswered_ = 0;
  bool has_new = false;
  for (const api::Member& member : answer->members) {
    if (Contains(members_, member.id) || Contains(introduced_, member.id) || environment_.was_removed(member.id))
      continue;
    LOG(INFO) << "learned of a member that joined while this one was away"
              << Field("remote-peer-id", Hexadecimal(member.id)) << Field("name", member.name);
    introduced_.push_back(member);
    has_new = true;
  }
  if (has_new) Announce();
}

}  // namespace regent::server
