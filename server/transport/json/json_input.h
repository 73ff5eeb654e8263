// Reads the requests of a streaming call in the JSON gateway. They arrive as JSON objects through an HttpChannel,
// either from a WebSocket or from a request body that stays open while the call runs.
//
// The stream may have any length, but each object has a size limit. Like any upload, an incomplete object counts in the
// memory budget for requests (RequestMemory). So a large object waits until the budget *admits* it, and the call may be
// cancelled if the object's upload stalls.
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

  // Returns the text of the objects that have become complete. An error is returned only after all objects before it.
  // If the text is empty and the input has not ended, call Take again after new input on the channel, or after
  // `on_admitted`.
  absl::StatusOr<std::string> Take();
  bool has_ended() const { return has_ended_; }

  // While needs_review is true, call Review about once a second. Review returns an error if the upload has stalled; end
  // the call with that error.
  bool needs_review() const { return splitter_.held_bytes() > RequestMemory::kTinyBytes; }
  absl::Status Review();

 private:
  absl::Status CountIncomplete();

  HttpChannel& channel_;
  RequestMemory& memory_;
  const size_t object_bytes_max_;
  const std::function<void()> on_admitted_;
  JsonSplitter splitter_;
  RequestMemory::Claim claim_;  // counts the incomplete object in `memory_`
  absl::Status failure_;
  bool has_ended_ = false;
};

}  // namespace regent::server
