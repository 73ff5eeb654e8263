// The messages between nodes, one struct for each type. `Message` is the envelope: sender, receiver and term.
//
// `Message::term` is always the sender's current term. A message of a higher term makes the receiver a follower of that
// term. Appends, heartbeats and vote requests of a lower term are answered with the receiver's term; other messages of
// a lower term are ignored. Pre-vote messages are the exception: a PreVoteRequest never changes the receiver's term,
// and a PreVoteReply is valid even if its sender is in a lower term.
//
// The network may lose, duplicate, delay and reorder messages. A message that a node sent before its restart may arrive
// late.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "raft/types.h"

namespace regent::raft {

// Leader to every other node: the entries after (prev_index, prev_term). Without entries it looks for the last common
// entry or announces the commit index. An announcement gets no answer that would only repeat an earlier one.
struct AppendRequest {
  Index prev_index;
  Term prev_term;
  Index commit;
  std::vector<Entry> entries;
  bool operator==(const AppendRequest&) const = default;
};

// The sender's log matches the leader's log through `match`, and is durable through `match`.
struct AppendAccepted {
  Index match;
  bool operator==(const AppendAccepted&) const = default;
};

// The sender has no entry at `rejected` with the term that the request named. The leader can skip all indexes above
// `hint_index`: the sender's entry there has `hint_term`, and its later entries below `rejected` have a higher term
// than the leader's entry at `rejected`.
struct AppendRejected {
  Index rejected;  // prev_index of the request
  Index hint_index;
  Term hint_term;  // 0: unknown
  bool operator==(const AppendRejected&) const = default;
};

// Leader to every other node, at every heartbeat interval and for every round of reads (reads.h).
struct Heartbeat {
  Index commit;      // at most the index that the receiver has acknowledged
  uint64_t context;  // the newest round of reads in this term; 0: none
  bool operator==(const Heartbeat&) const = default;
};

struct HeartbeatReply {
  uint64_t context;
  bool operator==(const HeartbeatReply&) const = default;
};

// A candidate requests a vote for `Message::term`.
struct VoteRequest {
  Index last_index;
  Term last_term;
  bool leadership_transfer = false;  // the leader requested this campaign, so voters do not ignore it
  bool operator==(const VoteRequest&) const = default;
};

struct VoteReply {
  bool granted = false;
  bool operator==(const VoteReply&) const = default;
};

// Asks whether the receiver would vote for the sender in `campaign_term`. The answer does not bind the receiver
// (thesis, section 9.6).
struct PreVoteRequest {
  Term campaign_term;  // the sender's term + 1
  Index last_index;
  Term last_term;
  bool operator==(const PreVoteRequest&) const = default;
};

struct PreVoteReply {
  Term campaign_term;  // copied from the request
  bool granted = false;
  bool operator==(const PreVoteReply&) const = default;
};

// Follower to leader: requests a read index for a round of reads. `round` is never reused, not even after the follower
// restarts.
struct ReadIndexRequest {
  uint64_t round;
  bool operator==(const ReadIndexRequest&) const = default;
};

struct ReadIndexReply {
  uint64_t round;
  Index index;
  bool operator==(const ReadIndexReply&) const = default;
};

// Leader to follower: a snapshot of the state after the entry (index, term). The core does not transfer snapshots: the
// owner passes this message in when the complete snapshot has been received and verified. The core answers with
// AppendAccepted once the snapshot is installed.
struct InstallSnapshot {
  Index index;
  Term term;
  PlacedConfiguration configuration;  // in force at `index`
  bool operator==(const InstallSnapshot&) const = default;
};

// Leader to follower: campaign immediately (leadership transfer, thesis section 3.10). The leader repeats it until the
// transfer succeeds or is abandoned.
struct TimeoutNow {
  bool operator==(const TimeoutNow&) const = default;
};

using MessageBody =
    std::variant<AppendRequest, AppendAccepted, AppendRejected, Heartbeat, HeartbeatReply, VoteRequest, VoteReply,
                 PreVoteRequest, PreVoteReply, ReadIndexRequest, ReadIndexReply, InstallSnapshot, TimeoutNow>;

struct Message {
  NodeId from;
  NodeId to;
  Term term;
  MessageBody body;
  bool operator==(const Message&) const = default;
};

}  // namespace regent::raft
