// What the leader does about space while healing is on. E is the election timeout.
//
//   * It ends NOSPACE when the data is below 90% of the smallest quota of the responding members, and a majority of the voters
//     has disk space. The alarm of a client stays.
//   * Kubernetes compacts only after a put, which the alarm refuses. So if its key exists and the alarm has lasted for 30 E,
//     the leader compacts the history.
//   * It sets the cluster's quota to a third of what the smallest voter's disk can hold: the rest is for a second store,
//     compactions and the log. The quota never falls, so the data of a cluster always fits into it.
//
// Owner: the raft loop.
#pragma once

#include <optional>
#include <vector>

#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/healing/health/member_reports.h"

namespace regent::server {

// One member, as the leader knows it.
struct MemberSpace {
  bool votes = false;
  bool responds = false;
  bool has_space = false;
  int64_t quota_bytes = 0;      // 0 or less: none
  uint64_t capacity_bytes = 0;  // its store and the free space beside it; 0: unknown
};

// Pure functions.
bool MayEndAlarm(const std::vector<MemberSpace>& members, int64_t data_bytes);
std::optional<int64_t> ChooseQuota(const std::vector<MemberSpace>& members, int64_t quota_bytes);  // nullopt: it stays

class SpaceKeeper {
 public:
  SpaceKeeper(Replica& replica, Proposer& proposer, const Directory& directory, const MemberReports& reports,
              const Leadership& leadership);

  // Call it at every heartbeat interval.
  void Tick();

 private:
  std::vector<MemberSpace> Members() const;
  void CompactForKubernetes();
  void Propose(api::WriteRequest request);

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const MemberReports& reports_;
  const Leadership& leadership_;
  MonotonicTime next_;
  std::optional<MonotonicTime> alarm_since_;  // or since the last compaction
};

}  // namespace regent::server
