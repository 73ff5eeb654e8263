// Generates random Raft messages of every kind that is sent, including edge values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <random>
#include <string>
#include <utility>

#include "raft/configuration.h"
#include "raft/message.h"
#include "server/transport/peer/message_codec.h"

namespace regent::testing {

inline constexpr int kMessageKinds = 12;

class RandomMessages {
 public:
  explicit RandomMessages(uint64_t seed) : random_(seed) {}

  raft::Message Next(raft::NodeId from, raft::NodeId to) {
    return {.from = from, .to = to, .term = {Position()}, .body = Body(static_cast<int>(random_() % kMessageKinds))};
  }

  raft::MessageBody Body(int kind) {
    switch (kind) {
      case 0:
        return Append();
      case 1:
        return raft::AppendAccepted{.match = {Position()}};
      case 2:
        return raft::AppendRejected{.rejected = {Position()}, .hint_index = {Position()}, .hint_term = {Position()}};
      case 3:
        return raft::Heartbeat{.commit = {Position()}, .context = Number()};
      case 4:
        return raft::HeartbeatReply{.context = Number()};
      case 5:
        return raft::VoteRequest{.last_index = {Position()}, .last_term = {Position()}, .leadership_transfer = Coin()};
      case 6:
        return raft::VoteReply{.granted = Coin()};
      case 7:
        return raft::PreVoteRequest{
            .campaign_term = {Position()}, .last_index = {Position()}, .last_term = {Position()}};
      case 8:
        return raft::PreVoteReply{.campaign_term = {Position()}, .granted = Coin()};
      case 9:
        return raft::ReadIndexRequest{.round = Number()};
      case 10:
        return raft::ReadIndexReply{.round = Number(), .index = {Position()}};
      default:
        return raft::TimeoutNow{};
    }
  }

 private:
  bool Coin() { return random_() % 2 == 0; }

  // A random term or index.
  uint64_t Position() { return std::min(Number(), server::kPositionMax); }

  uint64_t Number() {
    switch (random_() % 5) {
      case 0:
        return 0;
      case 1:
        return UINT64_MAX;
      case 2:
        return random_() % 300;
      default:
        return random_() >> (random_() % 64);
    }
  }

  raft::AppendRequest Append() {
    raft::AppendRequest append{.prev_index = {Position()}, .prev_term = {Position()}, .commit = {Position()}};
    for (uint64_t count = random_() % 6, i = 1; i <= count; ++i) {
      raft::Entry entry{.index = {append.prev_index.value + i}, .term = {Position()}};
      if (random_() % 4 == 0) entry.type = raft::EntryType::kConfiguration;
      entry.data = std::string(random_() % 3 == 0 ? 0 : random_() % 5000, static_cast<char>(random_()));
      append.entries.push_back(std::move(entry));
    }
    return append;
  }

  std::mt19937_64 random_;
};

}  // namespace regent::testing
