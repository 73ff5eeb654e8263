#include "server/healing/health/stop_permission.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "server/healing/health/member_health.h"
#include "server/healing/health/member_reports.h"

namespace regent::server {

StopPermission::StopPermission(Loop& loop, Transport& transport, const NodeOptions& options, uint64_t number,
                               Events events)
    : loop_(loop), transport_(transport), options_(options), number_(number), events_(std::move(events)) {}

void StopPermission::Await(Loop::Task may_stop) {
  may_stop_ = std::move(may_stop);
  has_asked_ = true;
  asked_at_ = had_leader_at_ = loop_.Now();
  Tick();
}

// During an election there is no leader to ask. A quorum that has lost its leader finds another one within 3 E.
void StopPermission::Tick() {
  if (!may_stop_) return;
  const Situation now = events_.look();
  const Duration waited = loop_.Now() - asked_at_;
  if (now.leader != raft::kNobody) had_leader_at_ = loop_.Now();
  const bool can_ask = loop_.Now() - had_leader_at_ < kSilentAfter * options_.election_timeout;
  if (!now.healing || !now.votes || !now.quorum || !can_ask) return Finish("");
  if (waited >= std::min<Duration>(kStopPatience * options_.election_timeout, kStopPatienceMax)) {
    return Finish("this member stops without permission: the cluster may lose its quorum");
  }
  const raft::NodeId self{options_.member_id};
  if (now.leader == self) {
    Receive(self, number_);
  } else if (now.leader != raft::kNobody && transport_.ConnectedSince(now.leader).has_value()) {
    transport_.Tell(now.leader, StopRequest{.number = number_});
  }
}

void StopPermission::OnRequest(raft::NodeId from, const StopRequest& request) {
  if (events_.look().leader == raft::NodeId{options_.member_id}) Receive(from, request.number);
}

void StopPermission::OnAnswer(const StopAnswer& answer) {
  if (may_stop_ && answer.yes && answer.number == number_) Finish("");
}

void StopPermission::OnMessage() {
  if (requests_.empty()) return;
  ForgetEnded();
  for (const auto& [id, request] : std::map(requests_)) {
    const bool waits = !request.is_refused && !request.is_granted;
    if (waits && events_.look().leader == raft::NodeId{options_.member_id}) Decide(id);
  }
}

void StopPermission::Receive(raft::NodeId from, uint64_t number) {
  ForgetEnded();
  const bool is_new = !requests_.contains(from) || requests_[from].number != number;
  if (is_new) requests_[from] = {.number = number, .first = loop_.Now(), .last = {}};
  requests_[from].last = loop_.Now();
  Decide(from);
  if (is_new) events_.call_voters();
}

void StopPermission::ForgetEnded() {
  std::erase_if(requests_,
                [this](const auto& one) { return loop_.Now() - one.second.last > options_.election_timeout; });
}

void StopPermission::Decide(raft::NodeId id) {
  Request& request = requests_.at(id);
  if (!request.is_granted) {
    request.is_refused = !events_.holds_without(id, std::nullopt);
    const MonotonicTime since = std::max(request.first, loop_.Now() - options_.election_timeout);
    request.is_granted = request.is_refused ? AllAreRefused() : events_.holds_without(id, since);
    if (!request.is_granted) return;
    events_.expect_stop(id);
  }
  const StopAnswer answer{.number = request.number, .yes = true};
  if (id.value == options_.member_id) return OnAnswer(answer);
  transport_.Tell(id, answer);
}

bool StopPermission::AllAreRefused() const {
  return std::ranges::all_of(events_.running(), [this](raft::NodeId id) {
    const auto request = requests_.find(id);
    return request != requests_.end() && request->second.is_refused;
  });
}

void StopPermission::Finish(const char* why) {
  LOG_IF(WARNING, *why != '\0') << why;
  std::exchange(may_stop_, nullptr)();
}

}  // namespace regent::server
