// What the spares report about themselves (server/transport/messages/spare_report.h). Each one reports to every member, and none to
// another spare. So every member can show them, and a new leader can choose among them at once.
//
// A spare is able if its last report is at most 3 election timeouts old, and only one process reports with its key.
// member_health.h defines ready and lost.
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
  struct Judgement {
    SpareReport report;  // the last one
    Duration silence{0};
    bool responds = false;
    bool has_twin = false;  // a copy of the machine runs, too
    bool ready = false;
    bool lost = false;
  };

  SpareReports(Loop& loop, const NodeOptions& options)
      : loop_(loop), options_(options), clock_(options.heartbeat_interval, options.election_timeout) {}

  // Call it at every heartbeat interval.
  void Tick(const std::vector<storage::NodeRecord>& spares);
  void OnReport(uint64_t id, SpareReport report);

  // As of the last tick. For an unknown ID, returns a spare that does not respond.
  const Judgement& Judge(uint64_t id) const;
  // The newest command format that the spare, or all of them, let the cluster have (server/core/replica/command_format.h). One that
  // is silent allows none until it is lost.
  uint8_t Readable(uint64_t id) const;
  uint8_t ReadableByAll(const std::vector<storage::NodeRecord>& spares) const;

 private:
  struct Known {
    MemberHealth health;
    MonotonicTime heard;  // its last report, or since when it is known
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
