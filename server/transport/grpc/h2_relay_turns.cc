#include "server/transport/grpc/h2_relay_turns.h"

namespace regent::server {

bool RelayTurns::MaySend(int32_t id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return true;
  Stream& stream = found->second;
  if (stream.turn_bytes > 0 || stream.unsent.front() <= kLargeBytes) return true;
  if (!std::exchange(stream.waits, true)) waiting_.push_back(id);
  GrantTurns();
  return stream.turn_bytes > 0;
}

void RelayTurns::OnSent(int32_t id, size_t bytes) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  stream.is_active = true;
  while (!stream.unsent.empty() && bytes >= stream.unsent.front()) {
    bytes -= stream.unsent.front();
    stream.unsent.pop_front();
    EndTurn(stream);
  }
  if (stream.unsent.empty()) {
    streams_.erase(found);
  } else {
    stream.unsent.front() -= bytes;
  }
  GrantTurns();
}

void RelayTurns::Remove(int32_t id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  EndTurn(found->second);
  streams_.erase(found);
  GrantTurns();
}

void RelayTurns::OnTick(absl::FunctionRef<bool(int32_t id)> is_blocked) {
  for (auto& [id, stream] : streams_) {
    if (stream.turn_bytes > 0 && !std::exchange(stream.is_active, false) && is_blocked(id)) EndTurn(stream);
  }
  GrantTurns();
}

bool RelayTurns::waits(int32_t id) const {
  const auto found = streams_.find(id);
  return found != streams_.end() && found->second.waits;
}

void RelayTurns::GrantTurns() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const int32_t id = waiting_.front();
    if (!waits(id)) continue;
    Stream& stream = streams_.at(id);
    if (turns_bytes_ > 0 && turns_bytes_ + stream.unsent.front() > kTurnsBytesMax) return;
    stream.turn_bytes = stream.unsent.front();
    stream.waits = false;
    stream.is_active = true;
    turns_bytes_ += stream.turn_bytes;
    granted_.push_back(id);
  }
}

}  // namespace regent::server
