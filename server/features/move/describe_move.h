// Presents a live move, an online migration from a running etcd or kine (the *source*), to operators: in the cluster's
// status, in the metrics and in the output of `regent move`.
//
// All functions work on the replicated record of the move (storage/cluster/move_rows.h). That record includes
// *findings*: the notes and warnings that result from the leader's periodic inspection of the source.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/admin/status_document.h"
#include "server/base/runtime/metrics.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// A *fence* is the alarm with which Regent stops etcd's writes. This constant is the name of the finding which says
// that a fence is still raised, or may be, although the move does not need it.
inline constexpr char kRemainingFence[] = "fence";

// Whether a text may show the names of the clients' keys. Anyone can read the cluster's status without a login, so the
// status hides those names.
enum class KeyNames : uint8_t { kHidden, kShown };

// The move's section of the cluster's status. `move` is null if there is no move.
StatusSection DescribeMove(const storage::MoveRecord* move);
void SetMoveGauges(const storage::MoveRecord& move, Metrics& metrics);  // sets the metrics regent_move_*

// Replaces each "etcd" in a fixed sentence with "kine", if that is the source.
std::string AboutSource(const storage::MoveRecord& move, const std::string& sentence);
std::string SourceText(const storage::MoveSource& source);   // "etcd 3.5.21"
std::string MovePhaseText(const storage::MoveRecord& move);  // "the cluster follows etcd, which answers all calls"
std::string MoveAdvice(const storage::MoveRecord& move);     // the operator's next step, in sentences
// One text for each warning, such as different data or a problem that blocks the move.
std::vector<std::string> MoveWarnings(const storage::MoveRecord& move, KeyNames names);
std::string MoveLines(const storage::MoveRecord& move, KeyNames names);  // the phase, the lag and other facts, as text
std::string MoveJson(const storage::MoveRecord& move, KeyNames names);   // the phase, the facts and the findings
// Whether any comparison of hashes, histories or reads has shown a difference between the source and the copy.
bool MoveDiffers(const storage::MoveRecord& move);

// The findings for the move's current state. Empty until the leader has evaluated the source in that state.
std::span<const storage::SourceFinding> FindingsOf(const storage::MoveRecord& move);
bool HasFinding(const storage::MoveRecord& move, std::string_view name);
// The finding's text, followed by its keys if they may be shown.
std::string FindingText(const storage::SourceFinding& finding, KeyNames names);
// The text of the first finding that blocks the next step of the move in `state`. Empty if there is none.
std::string FirstObstacle(const storage::MoveEvidence& evidence, const storage::MoveState& state, KeyNames names);
// A line "Note: ..." for each finding that is not a warning, with its keys.
std::string MoveNoteLines(const storage::MoveRecord& move);

}  // namespace regent::server
