// The failure detector for *spares*: nodes without data, which the leader can make members. Raft does not know spares,
// so each spare sends periodic reports (server/transport/messages/spare_report.h) to every member, though not to other
// spares. Every member can therefore show the spares in its status, and a new leader can choose among them at once.
//
// A spare is *able* (healthy at the moment) if its last report is at most 3 election timeouts old, and only one process
// reports with its key. It is *ready* when it has been able for a while, and *lost* when it has not been able for a
// while; member_health.h has the times.
//
// Owner: the raft loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/base/runtime/awake_clock.h"
#include "server/core/replica/node_options.h"
#include "server/healing/health/member_health.h"
#include "server/transport/messages/spare_report.h"
#include "storage/cluster/healing_records.h"

namespace regent::server {

class SpareReports {
 public:
  // The evaluation of one spare.
  struct Judgement {
    SpareReport report;     // the last report
    Duration silence{0};    // the time since that report, or since the spare became known
    bool responds = false;  // the last report is at most 3 election timeouts old
    bool has_twin = false;  // two processes report with this key, so a clone of the machine runs, too
    bool ready = false;
    bool lost = false;
  };

  SpareReports(Loop& loop, const NodeOptions& options)
      : loop_(loop), options_(options), clock_(options.heartbeat_interval, options.election_timeout) {}

  // Evaluates `spares`, the cluster's current spares, and forgets all others. Call it at every heartbeat interval.
  void Tick(const std::vector<storage::NodeRecord>& spares);
  void OnReport(uint64_t id, SpareReport report);

  // The evaluation of the spare as of the last tick. For an unknown ID, returns a spare that does not respond.
  const Judgement& Judge(uint64_t id) const;
  // During a rolling upgrade, the format of the log's commands may rise only as far as all nodes can read it
  // (server/core/replica/command_format.h). These functions return the newest format that one spare, or each spare,
  // allows. A silent spare allows none (0) until it is lost, and any format afterwards.
  uint8_t Readable(uint64_t id) const;
  std::vector<uint8_t> ReadableByEach(const std::vector<storage::NodeRecord>& spares) const;

 private:
  struct Known {
    MemberHealth health;
    MonotonicTime heard;  // when its last report arrived, or since when it is known
    bool reports = false;
    uint64_t former_process = 0;
    std::optional<MonotonicTime> twin_heard = std::nullopt;
    Judgement judgement = {};
  };

  Known& Find(uint64_t id, MonotonicTime now);

  Loop& loop_;
  const NodeOptions& options_;
  AwakeClock clock_;
  std::map<uint64_t, Known> spares_;
  const Judgement unknown_{};
};

}  // namespace regent::server
