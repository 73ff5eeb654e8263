// How a live move appears in the status, in the metrics and in the output of `regent move`.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/admin/status_section.h"
#include "server/base/runtime/metrics.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// The name of the finding that a fence stops the source's writes, although the move does not need it.
inline constexpr char kRemainingFence[] = "fence";

// The cluster's status needs no login, so it names no keys.
enum class KeyNames : uint8_t { kHidden, kShown };

// `move` is null if there is no move.
StatusSection DescribeMove(const storage::MoveRecord* move, StatusForm form);
void SetMoveGauges(const storage::MoveRecord& move, Metrics& metrics);

// A fixed sentence about etcd, with the name of this move's source in its place.
std::string AboutSource(const storage::MoveRecord& move, const std::string& sentence);
std::string SourceText(const storage::MoveSource& source);   // "etcd 3.5.21"
std::string MovePhaseText(const storage::MoveRecord& move);  // "the cluster follows etcd, which answers all calls"
std::string MoveAdvice(const storage::MoveRecord& move);     // the operator's next step, in sentences
std::vector<std::string> MoveWarnings(const storage::MoveRecord& move, KeyNames names);
std::string MoveLines(const storage::MoveRecord& move, KeyNames names);  // the phase and the facts
std::string MoveJson(const storage::MoveRecord& move, KeyNames names);
bool MoveDiffers(const storage::MoveRecord& move);

// Of the leader's evaluation of the source. There are none until it has evaluated the current state.
std::span<const storage::SourceFinding> FindingsOf(const storage::MoveRecord& move);
bool HasFinding(const storage::MoveRecord& move, std::string_view name);
std::string FindingText(const storage::SourceFinding& finding, KeyNames names);
std::string FirstObstacle(const storage::MoveEvidence& evidence, const storage::MoveState& state,
                          KeyNames names);                   // or empty
std::string MoveNoteLines(const storage::MoveRecord& move);  // the findings that are no warnings, with their keys

}  // namespace regent::server
