// Detects that another cluster writes to the same archive (continuous backup) with the same encryption key.
//
// Each start of the archive begins a timeline, a separate set of objects in the bucket. A restored cluster also begins
// a new timeline. If a timeline began after the last upload of another timeline, it "replaces" that other timeline, and
// restores prefer it. But a restored cluster may be only a rehearsal, while the original cluster still runs. The next
// restore may then choose the wrong timeline, or fail as ambiguous. The leader uses these functions to warn the
// operator.
//
// In all functions, `own` is the ID of this cluster's timeline.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "storage/archive/bucket.h"
#include "storage/archive/catalog.h"

namespace regent::server {

// For each timeline's ID, the first and the last restore point (archived revision) in the bucket. The first is that of
// the oldest base, a full copy of the keys.
using TimelineEnds = std::map<uint64_t, storage::RestorableSpan>;

// Finds all timelines that have the same key as `own`, without listing all their objects. `known` is the previous
// result; a timeline that has not grown since then takes two requests. For `own`, only the oldest base is looked up.
// Blocks.
absl::StatusOr<TimelineEnds> SurveyTimelines(storage::Bucket& bucket, uint64_t own, const TimelineEnds& known);

// Returns a warning about another timeline that `own` does not replace, or an empty string if there is none. Pure.
std::string RivalText(const TimelineEnds& timelines, uint64_t own);
// Whether a restore would prefer another timeline to `own`, if `own` ends with the restore point `last`. Pure.
bool IsReplaced(const TimelineEnds& timelines, uint64_t own, const storage::RestorePoint& last);

}  // namespace regent::server
