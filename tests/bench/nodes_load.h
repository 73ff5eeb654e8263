// What the store of a Kubernetes cluster with 130,000 nodes has to do, or a share of it, in an open loop:
//   * Each node renews its Lease object of 500 bytes every ten seconds.
//   * Each second, 1,000 pods of 2 kB are created. A pod is updated four times and then deleted, a second apart.
//   * Three API servers make these writes in turn. Each watches 200 resources with prev_kv, so a write has three events.
// Writes are transactions that compare the revision. Latencies count from the time at which a write was due.
#pragma once

#include <array>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/compaction_load.h"
#include "tests/bench/connections.h"
#include "tests/bench/histogram.h"
#include "tests/bench/json.h"

namespace regent::bench {

struct NodesOptions {
  std::string endpoint;
  double share = 1;
  double seconds = 10;
  double warmup_seconds = 1;
  double compact_every = 0;  // seconds; 0: never
  uint64_t seed = 1;         // a part of all keys: runs on the same store need different seeds
  std::string server_pids;
};

class NodesLoad {
 public:
  explicit NodesLoad(const NodesOptions& options);

  // Returns false if a request failed, or an event was lost, duplicated or incomplete. A server that falls a second behind
  // ends the run early, which is no failure.
  bool Run();
  void Report(JsonObject& to) const;

 private:
  static constexpr size_t kApiServers = 3;

  // A Lease, or a pod and its successors.
  struct Object {
    uint64_t writes = 0;  // a pod's life has six
    int64_t revision = 0;
    bool answered = true;
    std::vector<Clock::time_point> dues;       // of the watched writes
    std::array<size_t, kApiServers> events{};  // received by each API server
  };
  struct Resource {
    size_t number = 0;
    bool is_pod = false;
    size_t value_bytes = 0;
    nanoseconds period{};  // between two writes of an object
    std::vector<Object> objects;
    uint64_t sent = 0;
  };

  std::string PrefixOf(size_t resource) const;
  std::string KeyOf(const Resource& resource, size_t number) const;
  H2Connection& ConnectionOf(size_t resource, size_t api_server);
  Clock::time_point NextDue(const Resource& resource) const;

  void CreateObjects(Resource& resource);
  void CreateWatches();
  void Watch(size_t api_server, size_t first_resource, size_t end_resource);
  void RunUntil(Clock::time_point end);
  void Write(Resource& resource);
  void OnEvent(size_t api_server, Resource& resource, std::string_view event);
  void AwaitAll();
  void Fail(const std::string& what);

  const NodesOptions options_;
  std::mt19937_64 random_;
  Connections connections_;
  CompactionLoad compaction_;
  std::array<Resource, 2> resources_;
  Clock::time_point start_, measured_from_ = Clock::time_point::max();
  uint64_t awaited_ = 0;  // responses and events
  bool overloaded_ = false;
  std::string error_;

  Histogram writes_, events_;
  double server_cores_ = 0;
  double own_cores_ = 0;
};

}  // namespace regent::bench
