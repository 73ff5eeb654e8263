// Finds out what a data directory holds: nothing, a member's data, damaged data, etcd's data, or requests that an
// earlier process has left. The server's start chooses its next step from this survey (plan.h), and `regent init` and
// `regent join` use it, too. The survey only reads, and it reports damage as a finding instead of failing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/base/config/settings.h"
#include "server/startup/start/plan.h"
#include "server/startup/start/repair.h"
#include "server/startup/start/returning.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

struct Surveyed {
  Contents contents = Contents::kNothing;
  absl::Status problem;                     // why a node cannot start with these contents, and what to do
  std::optional<storage::NodeFacts> owner;  // the identity of the member to which the data belongs
  bool has_member_folder = false;           // the folder member/ exists
  bool has_sound_log = false;               // the log and the identity seem intact, so any damage is in the store
  bool has_lost_log = false;                // the problem is that the log is gone for good
  bool has_take_over_remains = false;       // a conversion of etcd's data has left its working directory
  bool is_self_healing = false;             // a node has run here with --self-healing
  bool is_spare = false;                    // the member file says that the node is a spare, without data
  // The file with which the node can rejoin after losing its data (member_file.h). An error if it is unreadable.
  absl::StatusOr<std::optional<MemberFile>> member_file = std::optional<MemberFile>();
  std::optional<DamageRecord> damage;         // the record of damage that was found earlier (repair.h)
  std::string token;                          // the TokenDigest of --join; only set if there is a member file
  std::optional<ReturnRequest> returning;     // a request to join the cluster again (returning.h)
  std::optional<int64_t> recovery_requested;  // when `regent recover` left a request, in Unix seconds
  // If the cluster has removed this member: the keys of the cluster's members at that time.
  std::optional<std::vector<std::string>> removed_by;
};

// Of the settings, only the directories and --join matter.
Surveyed Survey(storage::Files& files, const Settings& settings);

// Replaces those fields of `facts` that come from the disk and the settings, and keeps the results of earlier steps.
// `unix_seconds` is the current time, for the age of a recovery request.
void UpdateFacts(const Surveyed& found, const Settings& settings, int64_t unix_seconds, StartFacts& facts);

}  // namespace regent::server
