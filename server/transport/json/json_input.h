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
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "server/base/runtime/request_memory.h"
#include "server/transport/http/http_channel.h"

namespace regent::server {

// Finds the ends of JSON objects in a stream that arrives in arbitrary portions, so that the JSON gateway parses only
// complete requests. The splitter holds back the incomplete object at the end, and passes on everything before it.
//
// It looks at each byte once, and tracks only braces and strings; json_scan.h validates the rest later. Text outside of
// objects is passed on, so that this validation refuses it.
class JsonSplitter {
 public:
  // Adds the next portion. Returns the text that has become complete, which may contain several objects or none.
  std::string Add(std::string_view bytes);
  // Returns the incomplete object that was held back. Call it when the stream has ended.
  std::string TakeRest() { return std::exchange(held_, {}); }
  size_t held_bytes() const { return held_.size(); }

 private:
  enum class Place : uint8_t { kOutsideString, kInString, kAfterBackslash };

  void Follow(char c);

  std::string held_;
  size_t depth_ = 0;
  Place place_ = Place::kOutsideString;
};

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
