#include "server/healing/history/left_behind.h"

#include <utility>

#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr int kLeaderlessMin = 10;    // E
constexpr int kStartDivisor = 2;      // of E; the first election after a start begins after at least one E
constexpr int kMemberCountsFor = 10;  // E after its last refusal
constexpr Duration kActAgain = std::chrono::minutes(1);

}  // namespace

void LeftBehind::OnRefused(const Refused& refused) {
  refused_ = refused;
  if (!refused.by_spare) member_counts_until_ = loop_.Now() + kMemberCountsFor * options_.election_timeout;
  if (refused.by_spare && loop_.Now() < member_counts_until_) return;
  continued_by_ = refused.by;
  is_told_by_spare_ = refused.by_spare;
}

void LeftBehind::Tick(bool has_leader, raft::LogEnd log) {
  const MonotonicTime now = loop_.Now();
  if (has_leader) {
    leaderless_since_ = now;
    had_leader_ = true;
    refused_.reset();
    continued_by_ = raft::kNobody;
    is_told_by_spare_ = false;
  }
  if (!refused_.has_value()) return;
  const bool newer = log > refused_->continued_from && !PLANTED(options_.mutants.give_up_newer_log);
  const Duration patience =
      newer || had_leader_ ? kLeaderlessMin * options_.election_timeout : options_.election_timeout / kStartDivisor;
  if (now - leaderless_since_ < patience) return;
  const Refused refused = *std::exchange(refused_, std::nullopt);  // it is refused again soon
  if (acted_.has_value() && now - *acted_ < kActAgain) return;
  acted_ = now;
  if (newer) return StayOut(refused, log);
  options_.on_event(WasLeftBehind{refused.by});
}

void LeftBehind::StayOut(const Refused& refused, raft::LogEnd log) {
  LOG(ERROR)
      << "the cluster continued without this member after `regent recover`, but this member has newer data: it "
         "keeps the data and stays out. To continue with the data of this side, start its other members. To give "
         "the newer data up, move the data directory away and join again"
      << Field("refused-by", Hexadecimal(refused.by.value)) << Field("own-last-term", log.term.value)
      << Field("own-last-index", log.index.value) << Field("continued-from-term", refused.continued_from.term.value)
      << Field("continued-from-index", refused.continued_from.index.value);
}

}  // namespace regent::server
