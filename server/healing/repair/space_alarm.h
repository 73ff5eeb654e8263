// The alarm NOSPACE: raises it when the quota or the disk is full, and answers the writes that wait for it.
//
// As in etcd, a write that exceeds the quota is refused before the log, and raises the alarm. Writes that were in
// progress when the store filled up are answered after they were applied. Every refused client gets its error only when
// the alarm is active or could not be raised, so that it finds the alarm when it looks for the reason.
//
// Full disks do the same, whatever the quota says, but only when the voters with space are no majority: an alarm stops all
// writes of the cluster. Until then, a leader with a full disk transfers its leadership. A voter that has not reported yet
// counts as having space. Of two voters with a pact, one suffices, because it takes over. With healing on, the alarm ends by itself (space_keeper.h); otherwise the operator disarms it.
//
// Owner: the raft loop, except where a function says otherwise.
#pragma once

#include <atomic>
#include <set>
#include <vector>

#include "api/service/backend.h"
#include "server/core/membership/directory.h"
#include "server/core/replica/proposer.h"
#include "server/healing/health/member_reports.h"

namespace regent::server {

class SpaceAlarm {
 public:
  SpaceAlarm(Replica& replica, Proposer& proposer, const Directory& directory, MemberReports& reports)
      : replica_(replica), proposer_(proposer), directory_(directory), reports_(reports) {}

  // Writes that add data must be refused before they reach the log. From any thread.
  bool disks_are_full() const { return disks_are_full_.load(std::memory_order_relaxed); }

  // Answers `done` with ErrNoSpace. From any thread.
  void Refuse(api::Done<api::WriteResult> done);
  void Raise(std::vector<api::Done<api::WriteResult>> refused);

  // The stored alarms may have changed. Call it on the apply loop, and once before the loops run.
  void OnAlarms();
  // LogDriver::room_low has changed. On the log loop.
  void OnRoomChanged();
  // Acts on the disks of the voters. Call it on every tick and after every report.
  void Review();

 private:
  bool MayRaise() const;
  void AnswerRefused();

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  MemberReports& reports_;
  std::atomic<bool> disks_are_full_{false};
  bool raised_for_disks_ = false;    // since they became full under this leader
  std::atomic<bool> active_{false};  // this member's alarm, as applied here
  bool raising_ = false;
  std::vector<api::Done<api::WriteResult>> refused_;
  MonotonicTime next_hand_over_;
  std::set<api::AlarmMember> shown_;  // alarms that have a metric; owned by the apply loop
};

}  // namespace regent::server
