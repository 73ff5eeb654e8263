// Changes as watchers see them. Apply (or a catch-up read) creates an EventBatch once; it is immutable and shared by
// all streams that send it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/free_memory.h"
#include "api/contract/types.h"

namespace regent::storage {

struct Event {
  enum class Type : uint8_t { kPut, kDelete };
  api::Revision revision;
  Type type = Type::kPut;
  std::string key;
  std::string rest;      // fields 2 to 6 of the mvccpb.KeyValue, encoded; for a delete only mod_revision
  bool created = false;  // the put created the key, so there is no previous value
  // The previous version, fields 2 to 6 encoded. `previous_known` says whether it was looked up. If it was and there is
  // none, the put created the key, or the version was compacted.
  bool previous_known = false;
  std::optional<std::string> previous;
};

struct EventBatch {
  api::Revision first;  // the batch covers all revisions from first to last, including those without an event here
  api::Revision last;
  bool too_large = false;     // the events were left out: watchers read them from the event index
  std::vector<Event> events;  // by revision, then by the order inside the revision
  size_t bytes = 0;           // memory of the events

  void Add(Event event) {
    bytes += sizeof(Event) + event.key.size() + event.rest.size() + (event.previous ? event.previous->size() : 0);
    events.push_back(std::move(event));
  }
  void LeaveOutEvents() {
    too_large = true;
    FreeMemory(events);
    bytes = 0;
  }
};

}  // namespace regent::storage
