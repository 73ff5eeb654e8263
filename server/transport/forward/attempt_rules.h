// When a forwarded call is repeated, when its target has failed, and how much its response may need. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "api/contract/methods.h"
#include "api/contract/requests.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

enum class Outcome : uint8_t { kAnswered, kNotSent, kRefusedWithoutEffect, kUnknown };
// kNamedWrite: after an unknown outcome, the next attempt only asks for the result (server/core/replica/named_writes.h).
enum class CallEffect : uint8_t { kRead, kWrite, kNamedWrite };

// nullopt: answer the client. `attempts`: those that were made. `left`: until no attempt may start any more.
std::optional<Duration> PauseBeforeRepeat(CallEffect effect, Outcome outcome, int attempts, Duration left);

absl::Status ErrResponseTooLargeToForward();
absl::Status ErrNoRoomForStream();  // Unavailable, because etcd's clients give up a watch for good after other codes

struct TargetFacts {
  std::optional<MonotonicTime> asked_at;  // of a probe without an answer
  MonotonicTime heard;                    // as in Channel
  Duration timeout{0};
};
bool HasFailed(const TargetFacts& facts, MonotonicTime now);

// Requests whose responses may be large have a *shape*, a number that the pages of one list share. 0: the response is small.
uint64_t ShapeOf(const api::RangeRequest& range);
uint64_t ShapeOf(const api::TxnRequest& txn);
uint64_t ShapeOf(const api::WriteRequest& write);

struct CallNeeds {
  bool writes = true;
  uint64_t shape = 0;
  bool is_serializable = false;
};
// For a unary call. A malformed request counts as small.
CallNeeds NeedsOf(const api::MethodFacts& method, std::string_view request);

}  // namespace regent::server
