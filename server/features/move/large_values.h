// A live move (an online migration to Regent) copies values of any size, but after the switch, Regent's
// --max-request-bytes applies to their updates. No call of etcd or kine shows their own limit, so the values in the copy
// are the only sign that it is higher. The switch is refused until every member can update the largest value.
//
// Each member has its own flag. During a move, a member whose limit is not the default keeps that limit in the text
// setting secret/request-limit-ID, which is neither shown nor archived (storage/cluster/cluster_settings.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/features/move/move_job.h"

namespace regent::server {

struct LargestValue {
  int64_t revision = 0;  // up to which the copy was searched; 0: not yet
  std::string key;
  uint64_t request_bytes = 0;  // that an update needs
};

// Continues the search of `known` up to the copy's current revision. That reads only the later changes, so the result may
// have been deleted since. If those changes are compacted, or if nothing is known, it reads all live values, and blocks
// for seconds on a large store.
absl::StatusOr<LargestValue> FindLargestValue(const MoveJob& job, LargestValue known = {});

// FailedPrecondition, with advice for the operator, if a member's --max-request-bytes is too small for the value.
absl::Status CheckRequestLimits(MoveJob& job, const LargestValue& largest);

// The change that brings this member's setting up to date, or removes it after the move. nullopt: none is needed.
std::optional<api::SettingRequest> FindLimitSetting(const MoveContext& context);

// The members' settings among all `settings`.
storage::SettingMap LimitSettingsIn(storage::SettingMap settings);

}  // namespace regent::server
