// Carries single attempts of clients' calls to other servers, within the node's memory. It chooses no target, and repeats nothing.
//
//   * Every running call and stream counts, with its request. Calls wait for room in a bounded queue; streams are refused.
//   * A channel holds a response as a whole. So a call whose response may be large also waits for a *turn* of its expected bytes.
//     Small calls do not wait behind those.
//   * An attempt ends at its deadline, and shortly after its client has gone.
//   * Large messages keep everything behind them waiting, so the server is pinged meanwhile (Channel::heard).
//
// Threads: any. Stop the loop and end all attempts before the object is destroyed.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>

#include "server/base/runtime/mutex.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/forward/channel.h"

namespace regent::server {

// A large transfer may outlast the request timeout by so much, but never the client's deadline.
inline constexpr Duration kTransferTime = std::chrono::minutes(1);

struct UpstreamLimits {
  size_t call_bytes_max = SIZE_MAX / 2;  // of the running calls and streams; as much may wait
  size_t waiting_max = 10'000;
  size_t response_bytes_max = SIZE_MAX;  // that the process can hold once
  std::shared_ptr<const ResponseMemory> responses = std::make_shared<ResponseMemory>();
};

class Upstream {
 public:
  static constexpr size_t kCallBytes = 16 << 10;  // what gRPC needs for one

  struct Attempt {
    std::shared_ptr<Channel> channel;
    CallHeader header;
    api::SharedBytes request;
    MonotonicTime start_by = MonotonicTime::max();
    const api::Call* client = nullptr;  // lives until `done` has run; may be null
    uint64_t shape = 0;                 // as in attempt_rules.h
    size_t turn_bytes = 0;              // 0 if and only if there is no shape
  };
  enum class Fate : uint8_t { kNotSent, kCancelled, kEnded };  // only with kEnded, the result is the channel's
  using AttemptDone = absl::AnyInvocable<void(Fate, absl::StatusOr<api::WireMessage>)>;

  Upstream(Loop& loop, UpstreamLimits limits) : loop_(loop), limits_(std::move(limits)) {}

  // `done` runs exactly once. Returns a number for Cancel.
  uint64_t Start(Attempt attempt, AttemptDone done);
  void Cancel(uint64_t number, const absl::Status& why);

  // By the last response of this shape, with a margin. The first turn depends on what else bounds the response.
  enum class Response : uint8_t {
    kOfWrite,    // rarely large, and a write keeps its turn during a whole commit
    kLimited,    // the target is told to send no more than the turn
    kUnlimited,  // two come at a time
  };
  size_t TurnBytes(uint64_t shape, Response response);
  size_t turn_bytes_max() const { return limits_.responses->response_bytes_max(); }  // of all turns together
  const UpstreamLimits& limits() const { return limits_; }

  // The channels whose requests would still be on their way at 1 Mbit/s. Their silence may say nothing about the server.
  std::set<const Channel*> Uploading();

  // The room for one stream, as long as the result lives. Null: there is none.
  std::shared_ptr<void> ClaimStream();

 private:
  struct Known {
    Attempt attempt;
    AttemptDone done;
    size_t bytes = 0;
    bool is_sent = false;
    MonotonicTime sent_at = {};
    Channel::Cancel cancel = nullptr;
  };

  bool HasRoom(const Known& known) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StartWaiting();
  void End(uint64_t number, bool is_of_channel, absl::StatusOr<api::WireMessage> result);
  void Tick();

  Loop& loop_;
  const UpstreamLimits limits_;
  Mutex mutex_;
  std::map<uint64_t, Known> known_ ABSL_GUARDED_BY(mutex_);
  std::array<std::deque<uint64_t>, 2> waiting_ ABSL_GUARDED_BY(mutex_);  // without and with a turn; some have ended
  std::array<std::pair<uint64_t, size_t>, 509> sizes_ ABSL_GUARDED_BY(mutex_){};  // shapes and their last bytes
  uint64_t numbers_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t call_bytes_ ABSL_GUARDED_BY(mutex_) = 0, turn_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t waiting_count_ ABSL_GUARDED_BY(mutex_) = 0, waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_ticking_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_starting_ ABSL_GUARDED_BY(mutex_) = false;
  const std::shared_ptr<std::atomic<size_t>> stream_bytes_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace regent::server
