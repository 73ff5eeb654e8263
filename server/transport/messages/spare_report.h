// The heartbeat of a spare, and its answer. A *spare* is a node without data: it forwards its clients' calls to
// members, and the leader can make it a member. Raft does not know spares, so each spare sends a SpareReport to every
// member once per election timeout. The reports let the leader choose among the spares, and the answers tell a spare
// where to forward calls. server/transport/forward carries both messages.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "raft/types.h"
#include "server/transport/messages/capacity.h"
#include "server/transport/messages/known_history.h"
#include "storage/disk/newest_format.h"

namespace regent::server {

struct SpareReport {
  uint64_t process = 0;  // a random number for each process, which exposes cloned machines
  std::string version;
  std::string zone;                    // its failure domain, from --zone; empty: not given
  std::vector<std::string> peer_urls;  // the URLs that the spare would have as a member
  Capacity capacity;
  bool has_former_data = false;  // the spare still has data from its time as a member
  bool has_backup_dir = false;   // the spare is configured with a directory for backups
  ConfigurationEpoch history;    // the latest change of the members that the spare has seen
  // The newest format of log commands that the spare could read as a member.
  uint8_t command_format = storage::NewestCommandFormat();
  bool operator==(const SpareReport&) const = default;
};

// A member to which the spare can connect. `key` identifies its public key.
struct ListedMember {
  uint64_t id = 0;
  std::string name, zone, key;
  std::vector<std::string> peer_urls;
  bool operator==(const ListedMember&) const = default;
};

// The cluster as the answering member knows it.
struct SpareAnswer {
  bool is_member = false;  // the cluster has made the spare a member, so the spare should fetch the data
  std::string zone;        // the spare's zone, by the cluster's settings
  bool serves = false;     // the answering member is healthy and has a leader, so it can take forwarded calls
  std::vector<ListedMember> members;
  // The first index of each recent term. It tells a spare with former data (has_former_data) that it may delete that
  // data, unless these terms contradict the data. Empty for other spares, and while the cluster has fewer members in
  // sync than it wants voters.
  std::vector<raft::TermRun> terms;
  // For health checks and metrics:
  uint64_t failure_tolerance = 0;
  bool healing = false;
  bool has_auth = false;
  bool is_downgraded = false;  // the cluster reports an earlier etcd version
  std::vector<api::AlarmMember> alarms;
  KnownHistory history;   // to detect a split brain; unknown if the member runs an earlier version
  bool recovers = false;  // `serves` is false only because the member's disk was slow a short while ago
  // The member's applied index, for the idempotency keys of forwarded writes (api::WriteName::born); 0: writes get no
  // such keys.
  uint64_t applied = 0;
  std::string cluster_name;  // for metrics; empty: there is none
};

// Receives the answer to a report.
using SpareDone = absl::AnyInvocable<void(absl::StatusOr<SpareAnswer>)>;

}  // namespace regent::server
