#include "server/members/stop_permission.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "server/members/member_health.h"
#include "server/members/member_reports.h"

namespace regent::server {

StopPermission::StopPermission(Loop& loop, Transport& transport, const NodeOptions& options, uint64_t number,
                               Events events)
    : loop_(loop), transport_(transport), options_(options), number_(number), events_(std::move(events)) {}

void StopPermission::Await(Loop::Task may_stop) {
  may_stop_ = std::move(may_stop);
  has_asked_ = true;
  asked_at_ = loop_.Now();
  Tick();
}

// During an election there is no leader to ask. A quorum that has lost its leader finds another one within 3 E.
void StopPermission::Tick() {
  if (!may_stop_) return;
  const Situation now = events_.look();
  const Duration waited = loop_.Now() - asked_at_;
  const bool can_ask = now.leader != raft::kNobody || waited < kSilentAfter * options_.election_timeout;
  if (!now.healing || !now.votes || !now.quorum || !can_ask) return Finish("");
  if (waited >= std::min<Duration>(kStopPatience * options_.election_timeout, kStopPatienceMax)) {
    return Finish("this member stops without permission: the cluster may lose its quorum");
  }
  const raft::NodeId self{options_.member_id};
  if (now.leader == self) {
    if (Grant(self)) Finish("");
  } else if (now.leader != raft::kNobody && transport_.CommandFormatOf(now.leader).value_or(0) >= kReportsFormat) {
    transport_.Tell(now.leader, StopRequest{.number = number_});
  }
}

void StopPermission::OnRequest(raft::NodeId from, const StopRequest& request) {
  const bool leads = events_.look().leader == raft::NodeId{options_.member_id};
  transport_.Tell(from, StopAnswer{.number = request.number, .yes = leads && Grant(from)});
}

void StopPermission::OnAnswer(const StopAnswer& answer) {
  if (may_stop_ && answer.yes && answer.number == number_) Finish("");
}

// A repeated request of a member that has permission gets the same answer, because the others have not changed.
bool StopPermission::Grant(raft::NodeId id) {
  if (events_.holds_without(id)) {
    refused_.erase(id);
  } else {
    refused_[id] = loop_.Now();
    if (!AllAsk()) return false;
  }
  events_.expect_stop(id);
  return true;
}

// Members repeat their request at every tick.
bool StopPermission::AllAsk() const {
  const std::vector<raft::NodeId> running = events_.running();
  return std::all_of(running.begin(), running.end(), [this](raft::NodeId id) {
    const auto refused = refused_.find(id);
    return refused != refused_.end() && loop_.Now() - refused->second <= options_.election_timeout;
  });
}

void StopPermission::Finish(const char* why) {
  LOG_IF(WARNING, *why != '\0') << why;
  std::exchange(may_stop_, nullptr)();
}

}  // namespace regent::server
