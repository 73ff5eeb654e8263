// Basic types of the protocol: terms, indexes, log entries and configurations. Plain data, no logic.
//
// Source: Ongaro, "Consensus: Bridging Theory and Practice" (the thesis), figure 3.1.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace regent::raft {

// A strongly typed number: code that mixes two kinds, such as a term and an index, does not compile.
template <typename Tag>
struct Number {
  uint64_t value = 0;
  auto operator<=>(const Number&) const = default;
};

using Term = Number<struct TermTag>;      // 0: no term seen yet
using Index = Number<struct IndexTag>;    // the first entry has index 1; 0: before the first entry
using NodeId = Number<struct NodeIdTag>;  // 0: no node
using StepId = Number<struct StepIdTag>;  // identifies a durable step (durability.h) within one run of one node
using ReadId = Number<struct ReadIdTag>;  // identifies a linearizable read; chosen by the owner of the core

inline constexpr NodeId kNobody{};

// Immutable bytes; copies share the data. The in-memory log, a batch for the log on disk, a batch for the state machine
// and outgoing messages can all refer to one command at the same time, on several threads. Converts to and from
// strings. (Measured with three holders and batches of 100 commands: 1.6 to 4.6 times cheaper than copies at 64-256
// bytes, 4 to 30 times cheaper at 16 KiB.)
class Bytes {
 public:
  Bytes() = default;
  Bytes(std::string data) : data_(data.empty() ? nullptr : std::make_shared<const std::string>(std::move(data))) {}
  Bytes(std::string_view data) : Bytes(std::string(data)) {}
  Bytes(const char* data) : Bytes(std::string(data)) {}

  operator std::string_view() const { return view(); }
  std::string_view view() const { return data_ ? std::string_view(*data_) : std::string_view(); }
  std::string str() const { return std::string(view()); }
  const char* data() const { return view().data(); }
  size_t size() const { return data_ ? data_->size() : 0; }
  bool empty() const { return !data_; }
  friend bool operator==(const Bytes& a, const Bytes& b) { return a.data_ == b.data_ || a.view() == b.view(); }

 private:
  std::shared_ptr<const std::string> data_;  // null: empty
};

enum class EntryType : uint8_t {
  kNormal = 0,         // `data` is a command for the state machine; empty data is the no-op of a new term
  kConfiguration = 1,  // `data` is a ConfigurationEntry (configuration.h); takes effect as soon as it is appended
};

// One log entry. Immutable once appended. Raft does not interpret the commands in `data`.
struct Entry {
  Index index;
  Term term;
  EntryType type = EntryType::kNormal;
  Bytes data;
  bool operator==(const Entry&) const = default;
};

// State that must be durable before any message reveals it (thesis, figure 3.1: currentTerm and votedFor). The commit
// index is not part of it, because a restarted node can learn it again.
struct HardState {
  Term term;
  NodeId vote;
  bool operator==(const HardState&) const = default;
};

// The members of the cluster. `outgoing_voters` is set only during a joint change of the voters; a decision then needs
// a majority of `voters` and a majority of `outgoing_voters`. An outgoing voter that stays as a learner is already
// listed in `learners`.
//
// Two voters may have a *pact*: if they lose each other, something outside Raft lets at most one of them win it (Core::Win).
// During a joint change, the pact belongs to the half with two voters.
struct Configuration {
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing_voters;
  std::vector<NodeId> learners;  // receive the log but do not vote
  uint64_t pact = 0;             // 0: none

  bool joint() const { return !outgoing_voters.empty(); }
  bool operator==(const Configuration&) const = default;
};

// A configuration and the index of the log entry that holds it. Index 0: the configuration that the node started with.
struct PlacedConfiguration {
  Index index;
  Configuration configuration;
  bool operator==(const PlacedConfiguration&) const = default;
};

// A run of entries with the same term, from `first` up to the start of the next run.
struct TermRun {
  Index first;
  Term term;
  bool operator==(const TermRun&) const = default;
};

// The last entry of a log. The greater one is more up to date (paper, section 5.4.1). If the logs of two nodes end with the
// same entry, they are equal.
struct LogEnd {
  Term term;
  Index index;
  auto operator<=>(const LogEnd&) const = default;
};

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

}  // namespace regent::raft
