// Finds out what a data directory holds, for the start of the server and for `regent init` and `regent join`. It only reads,
// and damage is a fact, not an error.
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
  absl::Status problem;  // why a node cannot start with these contents, and what to do
  std::optional<storage::NodeFacts> owner;
  bool has_member_folder = false;
  bool has_sound_log = false;  // as in StartFacts
  bool has_take_over_remains = false;
  bool is_self_healing = false;  // there is a node, and it ran with this flag
  bool is_spare = false;         // as the member file says
  absl::StatusOr<std::optional<MemberFile>> member_file = std::optional<MemberFile>();
  std::optional<DamageRecord> damage;
  std::string token;  // TokenDigest
  std::optional<ReturnRequest> returning;
  std::optional<int64_t> recovery_requested;           // Unix seconds
  std::optional<std::vector<std::string>> removed_by;  // storage::DataFolder::RemovedBy
};

// Of the settings, only the directories and --join count.
Surveyed Survey(storage::Files& files, const Settings& settings);

// Replaces the facts that come from the disk and the settings.
void UpdateFacts(const Surveyed& found, const Settings& settings, int64_t unix_seconds, StartFacts& facts);

}  // namespace regent::server
