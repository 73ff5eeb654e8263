// Shared by the tests of the log: a model of its content, random operations on both, and the comparison.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "raft/types.h"
#include "storage/log/log_store.h"
#include "tests/support/memory_disk.h"

namespace regent::testing {

inline constexpr storage::LogIdentity kTestIdentity{.cluster_id = 0x11, .node_id = 0x22};
inline constexpr char kTestFolder[] = "/wal";

// Options with segments so small that a short workload fills, recycles and exceeds them.
storage::LogOptions SmallLogOptions(storage::LogMutant mutant = storage::LogMutant::kNone);

// The expected content of the log.
struct LogModel {
  raft::HardState hard_state;
  uint64_t base_index = 0;  // as given to the last Reset
  uint64_t base_term = 0;
  uint64_t released_through = 0;       // entries up to this index may be missing
  std::vector<raft::Entry> entries;    // the first one has the index base_index + 1
  std::optional<raft::Index> settled;  // the log may have lost it, but must not report another one

  uint64_t last_index() const { return base_index + entries.size(); }
  uint64_t TermAt(uint64_t index) const;
};

// Describes the first difference between the log and the model; empty if there is none.
std::string DifferenceTo(const LogModel& model, const storage::RecoveredLog& recovered, storage::LogStore& log);

// The weights of random operations. An operation with the weight 0 never occurs.
struct LogWorkload {
  uint32_t append = 60;
  uint32_t conflict = 8;
  uint32_t hard_state = 8;
  uint32_t release = 8;
  uint32_t reset = 2;
  uint32_t mark = 8;
  uint32_t settle = 8;
  uint32_t prepare = 6;
  size_t payload_bytes_max = 900;
  size_t large_payload_bytes = 20'000;  // of occasional entries; larger than a segment
};

class LogDriver {
 public:
  LogDriver(uint64_t seed, LogWorkload workload) : random_(seed), workload_(workload) {}

  // Runs one random operation on the log. From the start of the operation, in_flight() is the expected state after its
  // success. After an OK, acknowledged() is the same.
  absl::Status Step(storage::LogStore& log);
  // Repeats the last operation.
  absl::Status Repeat(storage::LogStore& log);

  const LogModel& acknowledged() const { return acknowledged_; }
  const LogModel& in_flight() const { return in_flight_; }
  // After a restart: continues with the state that was found, which is one of the two.
  void Continue(const LogModel& model) { acknowledged_ = in_flight_ = model; }
  uint64_t Random(uint64_t below) { return std::uniform_int_distribution<uint64_t>(0, below - 1)(random_); }

 private:
  using Operation = std::function<absl::Status(storage::LogStore&)>;

  Operation Choose();
  Operation AppendFrom(uint64_t first);
  Operation SaveHardState();
  Operation Release();
  Operation Reset();
  Operation Settle();

  std::mt19937_64 random_;
  const LogWorkload workload_;
  LogModel acknowledged_;
  LogModel in_flight_;
  Operation last_;
};

struct OpenedLog {
  absl::Status status;
  std::unique_ptr<storage::LogStore> log;
  storage::RecoveredLog recovered;
};

OpenedLog OpenLog(storage::Files& files, const storage::LogOptions& options);

// The paths of all segments, ascending.
std::vector<std::string> SegmentPaths(MemoryDisk& disk);

}  // namespace regent::testing
