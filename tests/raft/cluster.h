// A simulated cluster of cores. Disks are in memory and lose unsynced data in a crash. The test controls every message,
// and the invariant checker runs after every step. Nothing happens by itself: tests, scripts and the explorer choose
// each step. Deterministic.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "tests/support/invariants.h"

namespace regent::raft {

struct ClusterOptions {
  Configuration configuration;  // all its nodes exist
  uint64_t others = 0;          // additional nodes in no configuration yet, numbered after the rest
  CoreOptions core;
  CoreMutants mutants;
  uint64_t seed = 1;
};

// Nodes 1 .. voters are voters; the next ones are learners.
Configuration MakeConfiguration(uint64_t voters, uint64_t learners = 0);

class Cluster {
 public:
  struct Host {
    NodeId id;
    DurableState disk;
    Index applied_durable;       // the applied index that the state machine has after a crash
    std::unique_ptr<Core> core;  // null: down
    std::optional<Output> step;  // passed to the log, not durable yet
    std::deque<LogFetch> fetches;
    std::deque<SnapshotToSend> snapshots;
    PlacedConfiguration applied_configuration;  // in the state machine at applied_durable
    std::deque<Entry> to_apply;
    std::vector<Entry> applied;  // in this run
    std::vector<raft::Read> reads;
    std::vector<ReadId> reads_failed;
    uint64_t starts = 0;
    uint64_t installs = 0;     // of snapshots
    uint64_t truncations = 0;  // truncations of durable entries
    uint64_t rewrites = 0;     // of entries that the disk already held
  };
  enum class Torn : uint8_t { kNothingWritten, kHardStateWritten, kPartOfEntriesWritten, kAllWritten };

  explicit Cluster(ClusterOptions options);

  bool work_sends_snapshots = true;  // Work and Settle send snapshots; if false, only SendSnapshot does
  std::function<void(uint64_t, const Output&)> watch;  // receives every output before it takes effect

  std::map<uint64_t, Host>& hosts() { return hosts_; }
  Host& host(uint64_t id) { return hosts_.at(id); }
  Core& core(uint64_t id) { return *hosts_.at(id).core; }
  bool Up(uint64_t id) { return hosts_.at(id).core != nullptr; }
  InvariantChecker& checker() { return checker_; }
  std::vector<Message>& network() { return network_; }

  // Inputs. Each one also checks the invariants.
  void Tick(uint64_t id, uint32_t times = 1);
  bool Campaign(uint64_t id);  // ticks until the role changes, for up to two election timeouts
  ProposeResult Propose(uint64_t id, const std::string& data);
  bool Read(uint64_t id, uint64_t read);
  void PeerGone(uint64_t id, uint64_t peer);
  // The change is based on `expected`, or on the configuration that the node has in force.
  ProposeResult Change(uint64_t id, const Configuration& target, std::optional<Index> expected = {});
  ProposeResult Transfer(uint64_t id, uint64_t to);
  void StepDown(uint64_t id);

  // The owner's work, one kind at a time.
  Output Take(uint64_t id);   // TakeOutput; the host and the network keep the parts for later
  bool Persist(uint64_t id);  // completes the step and sends its messages, or installs its snapshot
  bool FailInstall(uint64_t id);
  // Completes the oldest requested snapshot transfer. The InstallSnapshot message can be lost like any other; `sent` is
  // reported to the core.
  bool SendSnapshot(uint64_t id, bool sent = true);
  bool Apply(uint64_t id, size_t entries_max = SIZE_MAX);
  bool AnswerFetch(uint64_t id);
  // Delivers, duplicates or drops network()[position]. A message to a node that is down or cut off is lost.
  void Deliver(size_t position);
  void Repeat(size_t position) { network_.push_back(network_[position]); }
  void Drop(size_t position) { network_.erase(network_.begin() + static_cast<ptrdiff_t>(position)); }
  void DropAll(const std::function<bool(const Message&)>& which);

  void Crash(uint64_t id, Torn torn = Torn::kNothingWritten, size_t entries_written = 0, Index applied_durable = {});
  void Restart(uint64_t id, size_t tail_entries = 0);
  void Release(uint64_t id, Index through);  // deletes log entries from the disk
  void Cut(uint64_t a, uint64_t b) { cut_.insert(Link(a, b)); }
  void Isolate(uint64_t id);
  void Heal() { cut_.clear(); }

  // Runs all nodes and delivers all messages until the cluster is idle. No time passes.
  void Settle();
  // The same for one node; its messages stay in the network.
  void Work(uint64_t id);
  // Lets the node campaign and settles the cluster.
  void Elect(uint64_t id);
  uint64_t Leader() const;  // the running leader of the highest term; 0: none

  void Check();
  std::string Status();

 private:
  static std::pair<uint64_t, uint64_t> Link(uint64_t a, uint64_t b) { return {std::min(a, b), std::max(a, b)}; }
  PlacedConfiguration ConfigurationAt(const Host& host, Index through) const;
  void Start(Host& host, size_t tail_entries);
  static void Install(Host& host, const SnapshotToInstall& snapshot);
  void Write(Host& host, const Output& step, Torn torn, size_t entries_written);
  void Arrive(Message message);
  void Send(const std::vector<Message>& messages, const Host& host);

  ClusterOptions options_;
  std::map<uint64_t, Host> hosts_;
  std::vector<Message> network_;
  std::set<std::pair<uint64_t, uint64_t>> cut_;
  InvariantChecker checker_;
};

// Log entries with the given terms at indexes 1, 2, ... and without data.
std::vector<Entry> EntriesOfTerms(const std::vector<uint64_t>& terms);

}  // namespace regent::raft
