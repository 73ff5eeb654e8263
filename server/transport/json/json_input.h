// Reads JSON objects from the input of a channel: an open request body, or a WebSocket. The stream may have any length, but
// each object has a limit. An incomplete object counts in the budget for requests like any upload (request_memory.h), so a
// large one waits for its admission and may be cancelled if it stalls.
//
// Owned by one call.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "server/base/runtime/request_memory.h"
#include "server/transport/http/http_channel.h"
#include "server/transport/json/json_splitter.h"

namespace regent::server {

class JsonInput {
 public:
  // `channel` and `memory` must outlive the input. `on_admitted` runs on any thread, and must lead to a call of Take.
  JsonInput(HttpChannel& channel, RequestMemory& memory, size_t object_bytes_max, std::function<void()> on_admitted)
      : channel_(channel),
        memory_(memory),
        object_bytes_max_(object_bytes_max),
        on_admitted_(std::move(on_admitted)),
        claim_(memory) {}

  // Returns the text of the objects that have become complete, and an error only after them. If the text is empty and the
  // input has not ended, wait for the channel or the admission.
  absl::StatusOr<std::string> Take();
  bool has_ended() const { return has_ended_; }

  // Call Review about once a second while it is needed. An error ends the call.
  bool needs_review() const { return splitter_.held_bytes() > RequestMemory::kTinyBytes; }
  absl::Status Review();

 private:
  absl::Status CountIncomplete();

  HttpChannel& channel_;
  RequestMemory& memory_;
  const size_t object_bytes_max_;
  const std::function<void()> on_admitted_;
  JsonSplitter splitter_;
  RequestMemory::Claim claim_;  // of the incomplete object
  absl::Status failure_;
  bool has_ended_ = false;
};

}  // namespace regent::server
