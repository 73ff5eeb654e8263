// A client's snapshot during a live move. The source has the newest data then, so the snapshot first waits until the store has all
// that was acknowledged before it began. It fails if the store lags, differs, or is incomplete: at first, it has no users to
// protect it either.
#pragma once

#include <memory>

#include "server/features/move/move_context.h"

namespace regent::server {

// `routed` sends reads to the right side. Both arguments must outlive the calls of the result.
std::unique_ptr<api::SnapshotStream> OpenCurrentSnapshot(MoveContext& context, api::Backend& routed);

}  // namespace regent::server
