// Finds the next event for many watchers that are behind, with one pass over the event index. After a restart of the
// server or a very large delete, hundreds of watchers with different ranges are behind at the same place, and most of them
// missed nothing. If each one read the index for itself, they would wait for minutes.
#pragma once

#include <cstddef>
#include <vector>

#include "api/contract/types.h"
#include "server/core/watch/watcher.h"
#include "storage/mvcc/view.h"

namespace regent::server {

struct SoughtEvent {
  WatchInterest interest;
  api::Revision next;  // the watcher has everything below it
  bool found = false;
};

// Reads about `rows` rows of the index, from the lowest `next` on. Raises each `next` to the first event in the watcher's
// range (`found`), or behind everything that was read. Changes nothing if the lowest `next` is compacted.
void FindNextEvents(const storage::View& view, size_t rows, std::vector<SoughtEvent>& sought);

}  // namespace regent::server
