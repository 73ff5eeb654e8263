// What a spare tells every member once per election timeout, and the answer. server/transport/forward carries both.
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
  uint64_t process = 0;  // random
  std::string version;
  std::string zone;                    // --zone; empty: not given
  std::vector<std::string> peer_urls;  // that it would have as a member
  Capacity capacity;
  bool has_former_data = false;  // from its time as a member
  bool has_backup_dir = false;
  ConfigurationEpoch history;                               // the latest that it has seen
  uint8_t command_format = storage::NewestCommandFormat();  // that it could read as a member
  bool operator==(const SpareReport&) const = default;
};

struct ListedMember {
  uint64_t id = 0;
  std::string name, zone, key;
  std::vector<std::string> peer_urls;
  bool operator==(const ListedMember&) const = default;
};

// The cluster as the answering member knows it.
struct SpareAnswer {
  bool is_member = false;  // the cluster wants the sender to hold a copy
  std::string zone;        // of the sender
  bool serves = false;     // the answering member is able, and has a leader
  std::vector<ListedMember> members;
  // Only for a sender with former data, and only while as many copies are in sync as there should be voters. It may then
  // delete its own, unless these terms contradict it.
  std::vector<raft::TermRun> terms;
  // For health checks and metrics:
  uint64_t failure_tolerance = 0;
  bool healing = false;
  bool has_auth = false;
  bool is_downgraded = false;
  std::vector<api::AlarmMember> alarms;
  KnownHistory history;   // unknown if the member runs an earlier version
  bool recovers = false;  // it would serve, but its disk was slow a short while ago
  uint64_t applied = 0;   // for api::WriteName::born; 0: writes get no names
};

using SpareDone = absl::AnyInvocable<void(absl::StatusOr<SpareAnswer>)>;

}  // namespace regent::server
