// The HTTP requests that `regent demo`, a local cluster for trying out failures, sends to its nodes. They read the
// status, write sample data that resembles a small Kubernetes cluster, and read the data back for a comparison.
//
// All functions block, for a few seconds if the node hangs. They return nullopt or false if the request fails.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include "absl/status/statusor.h"
#include "server/cli/demo/demo_node.h"

namespace regent::server {

// Gets `target`, such as "/status", from the address of the node's status page, and returns the body.
std::optional<std::string> ReadDemoPage(const DemoNode& node, const std::string& target);

// Asks the node for a token with which other nodes can join its cluster. The result has the form ADDRESS/TOKEN.
std::optional<std::string> IssueDemoToken(const DemoNode& node);

// Writes the initial sample objects. Returns whether the cluster has acknowledged them.
bool WriteDemoData(const DemoNode& node);
// Writes one key, like a kubelet's heartbeat; `number` chooses the key. Returns whether the write was acknowledged.
bool WriteDemoHeartbeat(const DemoNode& node, uint64_t number);

// A summary of a node's data at one revision, to compare it with other nodes.
struct DemoContents {
  std::string revision;
  size_t key_count = 0;
  std::string digest;  // a hash of the keys with their values and revisions
};

// Reads all keys from the node's own store. `revision` "0" is the newest one.
std::optional<DemoContents> ReadDemoContents(const DemoNode& node, const std::string& revision);

}  // namespace regent::server
