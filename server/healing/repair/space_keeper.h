// Lets a cluster recover from a full store without an operator. As in etcd, the alarm NOSPACE refuses writes when the
// data exceeds the quota; but on etcd, an operator has to clear the alarm. While self-healing is on, the leader does
// the following:
//
//   * It clears NOSPACE when the data is below 90% of the smallest quota of the responding members, and a majority of
//     the voters has disk space. An alarm that a client has raised stays.
//   * It compacts the oldest history of the keys when space runs out (history_trimmer.h).
//   * It raises the cluster's quota to a third of what the smallest voter's disk can hold: the rest is for a second
//     store, compactions and the log. The quota never falls, so the data of a cluster always fits into it.
//
// Owner: the raft loop.
#pragma once

#include <optional>
#include <vector>

#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/repair/history_trimmer.h"

namespace regent::server {

// One member, as the leader knows it.
struct MemberSpace {
  bool votes = false;
  bool responds = false;
  bool is_ready = false;        // in sync for some seconds
  bool has_space = false;       // its disk is not full
  int64_t quota_bytes = 0;      // 0 or less: none
  uint64_t capacity_bytes = 0;  // the size of its store plus the free space on that disk; 0: unknown
};

// Whether NOSPACE may be cleared for a store of `data_bytes` (the first rule above). A pure function.
bool MayEndAlarm(const std::vector<MemberSpace>& members, int64_t data_bytes);
// Returns the new quota (the third rule above), if it is more than 25% above both `quota_bytes`, the current quota, and
// the default quota. nullopt: the quota stays. A pure function.
std::optional<int64_t> ChooseQuota(const std::vector<MemberSpace>& members, int64_t quota_bytes);
// The smallest of `own_bytes` and the quotas of the members that are ready; 0: there is none. A member that is catching
// up may not know yet that the cluster has raised its quota. A pure function.
int64_t SmallestQuota(const std::vector<MemberSpace>& members, int64_t own_bytes);

class SpaceKeeper {
 public:
  SpaceKeeper(Replica& replica, Proposer& proposer, const Directory& directory, const MemberReports& reports,
              const Leadership& leadership);

  // Call it at every heartbeat interval.
  void Tick();

 private:
  void Review(const ClusterView& cluster);
  std::vector<MemberSpace> Members() const;
  void Propose(api::WriteRequest request);

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const MemberReports& reports_;
  const Leadership& leadership_;
  MonotonicTime next_;
  bool has_seen_alarm_ = false;                  // at the last review
  std::optional<int64_t> smallest_quota_bytes_;  // at the last review; nullopt: unknown, or about to rise
  HistoryTrimmer trimmer_{replica_, proposer_};
};

}  // namespace regent::server
