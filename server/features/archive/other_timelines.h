// The timelines that other clusters have written with the same key, as after a restore that was only meant as a rehearsal.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "storage/archive/bucket.h"
#include "storage/archive/catalog.h"

namespace regent::server {

using TimelineEnds =
    std::map<uint64_t, storage::RestorableSpan>;  // the oldest base and the last restore point, by timeline

// Finds all timelines with the key of `own`, without listing their logs: it takes two requests for each that has not grown since
// `known`. For `own`, it finds only the oldest base. Blocks.
absl::StatusOr<TimelineEnds> SurveyTimelines(storage::Bucket& bucket, uint64_t own, const TimelineEnds& known);

// A sentence about a timeline that `own` does not replace, or nothing. Pure.
std::string RivalText(const TimelineEnds& timelines, uint64_t own);
// Whether a restore would prefer another timeline to one that ends with this restore point. Pure.
bool IsReplaced(const TimelineEnds& timelines, uint64_t own, const storage::RestorePoint& last);

}  // namespace regent::server
