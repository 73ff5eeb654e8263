#include "server/core/membership/quorum_watch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "glog/logging.h"
#include "raft/quorum.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"

namespace regent::server {
namespace {

constexpr Duration kSilenceBefore = std::chrono::seconds(2);
constexpr Duration kSayAgain = std::chrono::seconds(5);

int64_t Seconds(Duration time) { return std::chrono::duration_cast<std::chrono::seconds>(time).count(); }

}  // namespace

QuorumWatch::QuorumWatch(raft::NodeId self, Duration election_timeout, Loop& loop, Transport& transport,
                         const RaftDriver& driver, std::function<std::vector<api::Member>()> members,
                         std::function<void()> on_waiting)
    : self_(self),
      election_timeout_(election_timeout),
      loop_(loop),
      transport_(transport),
      driver_(driver),
      members_(std::move(members)),
      on_waiting_(std::move(on_waiting)) {}

void QuorumWatch::Tick() {
  const MonotonicTime now = loop_.Now();
  if (const raft::NodeId leader{driver_.leader()}; leader != raft::kNobody) {
    if (said_.has_value()) {
      LOG(INFO) << "there is a quorum, and " << NameOf(members_(), leader.value) << " leads it"
                << Field("waited-seconds", Seconds(now - *since_));
    }
    since_.reset();
    said_.reset();
    return;
  }
  if (!since_.has_value()) since_ = now;
  if (now - *since_ < kSilenceBefore || (said_.has_value() && now - *said_ < kSayAgain)) return;
  const std::vector<std::string> missing = MissingVoters();
  // A quorum that has just connected needs some time to elect a leader.
  if (missing.empty() && now - *since_ < 3 * election_timeout_) return;
  said_ = now;
  const Field waited("waited-seconds", Seconds(now - *since_));
  if (missing.empty()) {
    LOG(WARNING) << "waiting for a leader: this member reaches a quorum, which has not elected one. If this lasts, run "
                    "regent status, and look for refused connections in the logs of all members"
                 << waited;
  } else {
    LOG(WARNING) << "waiting for a quorum: " << JoinNames(missing) << (missing.size() == 1 ? " does" : " do")
                 << " not answer" << waited;
  }
  on_waiting_();
}

std::vector<std::string> QuorumWatch::MissingVoters() const {
  const raft::Configuration& configuration = driver_.configuration();
  std::map<raft::NodeId, bool> answers;
  for (const auto* half : {&configuration.voters, &configuration.outgoing_voters}) {
    for (const raft::NodeId voter : *half) {
      answers[voter] = voter == self_ || transport_.ConnectedSince(voter).has_value();
    }
  }
  if (raft::CountVotes(configuration, answers) == raft::VoteOutcome::kWon) return {};
  std::vector<std::string> missing;
  const std::vector<api::Member> members = members_();
  for (const auto& [voter, there] : answers) {
    if (!there) missing.push_back(NameOf(members, voter.value));
  }
  std::sort(missing.begin(), missing.end());
  return missing;
}

std::string JoinNames(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  return text;
}

}  // namespace regent::server
