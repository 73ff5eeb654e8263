#include "server/healing/repair/space_alarm.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/request_text.h"
#include "glog/logging.h"

namespace regent::server {
namespace {

constexpr int kHandOverAgainAfter = 5;  // election timeouts; writes pause during an attempt

}  // namespace

void SpaceAlarm::Refuse(api::Done<api::WriteResult> done) {
  replica_.seams.raft_loop.Post([this, done = std::move(done)]() mutable {
    std::vector<api::Done<api::WriteResult>> refused;
    refused.push_back(std::move(done));
    Raise(std::move(refused));
  });
}

void SpaceAlarm::Raise(std::vector<api::Done<api::WriteResult>> refused) {
  std::move(refused.begin(), refused.end(), std::back_inserter(refused_));
  if (raising_) return;
  if (replica_.stopping.load() || active_.load() || !MayRaise()) return AnswerRefused();
  raising_ = true;
  LOG(WARNING) << "no space for more data, raising the alarm NOSPACE";
  const api::AlarmRequest raise{.action = api::AlarmAction::kActivate,
                                .member_id = replica_.options.member_id,
                                .alarm = api::AlarmType::kNoSpace,
                                .automatic = directory_.view()->healing};
  proposer_.ProposeOwn(raise, 0, [this](const absl::Status&) {
    raising_ = false;
    AnswerRefused();
  });
}

// A member that is catching up may not know yet that healing is on. Its alarm would not end by itself.
bool SpaceAlarm::MayRaise() const { return replica_.ready.load() || !replica_.options.self_healing; }

void SpaceAlarm::AnswerRefused() {
  for (api::Done<api::WriteResult>& done : std::exchange(refused_, {})) done(api::ErrNoSpace());
}

void SpaceAlarm::OnRoomChanged() {
  replica_.seams.raft_loop.Post([this] {
    reports_.Send();
    Review();
  });
}

void SpaceAlarm::Review() {
  const std::vector<raft::NodeId>& voters = replica_.driver.configuration().voters;
  const raft::NodeId self{replica_.options.member_id};
  size_t with_space = 0;
  bool has_successor = false;
  for (const raft::NodeId id : voters) {
    if (id == self ? replica_.log.room_low() : reports_.ReportsFullDisk(id)) continue;
    ++with_space;
    has_successor = has_successor || (id != self && reports_.Judge(id).able);
  }
  const bool full =
      !voters.empty() && with_space <= (replica_.driver.configuration().pact != 0 ? 0 : voters.size() / 2);
  disks_are_full_.store(full);
  const bool leads = replica_.driver.role() == raft::Role::kLeader && !replica_.stopping.load();
  const bool was_raised = std::exchange(raised_for_disks_, leads && full && MayRaise());
  if (raised_for_disks_ && !was_raised) return Raise({});
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (!leads || !replica_.log.room_low() || !has_successor || raising_ || now < next_hand_over_) return;
  next_hand_over_ = now + kHandOverAgainAfter * replica_.options.election_timeout;
  LOG(WARNING) << "this leader's disk is full: transferring leadership to another member";
  replica_.HandOver([] {});
}

void SpaceAlarm::OnAlarms() {
  const std::vector<api::AlarmMember> alarms = replica_.seams.state_machine.Alarms();
  const auto on = [&alarms](const api::AlarmMember& alarm) {
    return std::find(alarms.begin(), alarms.end(), alarm) != alarms.end();
  };
  active_.store(on({replica_.options.member_id, api::AlarmType::kNoSpace}));
  shown_.insert(alarms.begin(), alarms.end());
  for (const api::AlarmMember& alarm : shown_) {
    const std::string member = Hexadecimal(alarm.member_id);
    replica_.seams.metrics.debugging_server_alarms.With({api::AlarmName(alarm.alarm), member}).Set(on(alarm) ? 1 : 0);
  }
}

}  // namespace regent::server
