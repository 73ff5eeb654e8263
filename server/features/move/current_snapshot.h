// Keeps a client's snapshot (`etcdctl snapshot save`) from missing acknowledged writes during a live move, an online
// migration from a running etcd or kine (the *source*).
//
// Until the switch to Regent, the source has the newest data, and the local store is only a copy that may lag. So the
// snapshot first reads the source's revision, and waits up to the request timeout for the store to reach it. The
// snapshot fails with FailedPrecondition if the store still lags, differs from the source, or is in the middle of a
// full copy of the source. (During the first copy, the store may also lack the source's users, so Regent could not
// check who may take a snapshot.)
#pragma once

#include <memory>

#include "server/features/move/move_context.h"

namespace regent::server {

// Opens a snapshot of the local store. The snapshot skips the wait if this cluster, and not the source, has the newest
// data. `routed` is the backend that sends a read to the side with the newest data (moving_backend.h). Both arguments
// must outlive the calls on the returned stream.
std::unique_ptr<api::SnapshotStream> OpenCurrentSnapshot(MoveContext& context, api::Backend& routed);

}  // namespace regent::server
