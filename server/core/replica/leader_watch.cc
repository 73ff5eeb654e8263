#include "server/core/replica/leader_watch.h"

#include <chrono>
#include <optional>
#include <utility>

#include "glog/logging.h"
#include "raft/quorum.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {

LeaderWatch::LeaderWatch(const NodeSeams& seams, const NodeOptions& options, raft::Core& core,
                         std::function<void()> give_up)
    : loop_(seams.raft_loop),
      options_(options),
      core_(core),
      give_up_(std::move(give_up)),
      random_(seams.seed ^ 0x676f6e65),
      clock_(options.heartbeat_interval, Duration(options.heartbeat_interval) / 2),
      silence_(options.heartbeat_interval, options.election_timeout) {}

void LeaderWatch::AfterMessage(raft::NodeId from) { silence_.OnMessage(from, Followed(), clock_.Read(loop_.Now())); }

void LeaderWatch::AfterReport(raft::NodeId from) {
  if (from != Followed()) AfterMessage(from);
}

void LeaderWatch::OnClosed(raft::NodeId peer) {
  silence_.Forget(peer);
  if (peer == Followed()) Suspect(Cause::kClosed);
}

void LeaderWatch::Tick() { Check(/*may_wait=*/true); }

// Without pre-votes, one false alarm would depose the leader.
void LeaderWatch::Check(bool may_wait) {
  const MonotonicTime now = clock_.Read(loop_.Now());
  const std::optional<Duration> left = silence_.TimeLeft(Followed(), now);
  if (!left.has_value() || !options_.raft.pre_vote || !raft::IsVoter(core_.configuration(), core_.id())) return;
  if (*left > Duration::zero()) {
    if (may_wait && *left < options_.heartbeat_interval) loop_.PostAfter(*left, [this] { Check(/*may_wait=*/false); });
    return;
  }
  LOG(WARNING) << "the leader is silent for unusually long"
               << Field("limit-ms", silence_.Limit(now) / std::chrono::milliseconds(1));
  silence_.Suspect();
  Suspect(Cause::kSilent);
}

void LeaderWatch::Suspect(Cause cause) {
  core_.SuspectLeader();
  const auto longest = static_cast<uint64_t>(Duration(options_.heartbeat_interval).count());
  const Duration wait(static_cast<int64_t>(random_.Next() % (longest + 1)));
  loop_.PostAfter(wait, [this, cause, leader = core_.leader(), term = core_.term()] {
    const bool has_spoken = cause == Cause::kSilent && !core_.suspects_leader();
    if (core_.term() == term && core_.leader() == leader && !has_spoken) give_up_();
  });
}

}  // namespace regent::server
