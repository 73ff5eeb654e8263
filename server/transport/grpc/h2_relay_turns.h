// Lets the streams of a relay's connection send their large messages a few at a time. The relay holds each message until it is
// complete, so hundreds of interleaved ones would exhaust its memory, which may be far smaller than this server's.
//
// A large message needs a *turn*, which lasts until its end. A stream that the relay does not read loses its turn.
//
// Owned by the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"

namespace regent::server {

class RelayTurns {
 public:
  static constexpr size_t kLargeBytes = 64 << 10;
  static constexpr size_t kTurnsBytesMax = 8 << 20;  // or one larger message

  void OnQueued(int32_t id, size_t message_bytes) { streams_[id].unsent.push_back(message_bytes); }
  // If it returns false, the stream waits until TakeGranted names it.
  bool MaySend(int32_t id);
  void OnSent(int32_t id, size_t bytes);
  // The stream's unsent messages are dropped.
  void Remove(int32_t id);
  // Ends the turns of streams that have sent nothing for a whole tick, and whose window is closed.
  void OnTick(absl::FunctionRef<bool(int32_t id)> is_blocked);

  std::vector<int32_t> TakeGranted() { return std::exchange(granted_, {}); }  // some may have ended since
  bool waits(int32_t id) const;

 private:
  struct Stream {
    std::list<size_t> unsent;  // of each message; not empty
    size_t turn_bytes = 0;     // 0: it has no turn
    bool waits = false;
    bool is_active = false;  // since the last tick
  };

  void EndTurn(Stream& stream) { turns_bytes_ -= std::exchange(stream.turn_bytes, 0); }
  void GrantTurns();

  std::map<int32_t, Stream> streams_;
  std::deque<int32_t> waiting_;  // oldest first; some may have ended
  std::vector<int32_t> granted_;
  size_t turns_bytes_ = 0;
};

}  // namespace regent::server
