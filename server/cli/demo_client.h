// The requests of `regent demo` to its nodes. The data resembles that of a small Kubernetes cluster. All functions block, for
// a few seconds if the node hangs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include "absl/status/statusor.h"
#include "server/cli/demo_node.h"

namespace regent::server {

// The body of the response from the node's page address, such as that of /status.
std::optional<std::string> ReadDemoPage(const DemoNode& node, const std::string& target);

// ADDRESS/TOKEN.
std::optional<std::string> IssueDemoToken(const DemoNode& node);

// Both return whether the cluster has acknowledged the writes.
bool WriteDemoData(const DemoNode& node);
bool WriteDemoHeartbeat(const DemoNode& node, uint64_t number);

struct DemoContents {
  std::string revision;
  size_t key_count = 0;
  std::string digest;  // of the keys with their values and revisions
};

// Reads all keys from the node's own store. `revision` "0" is the newest one.
std::optional<DemoContents> ReadDemoContents(const DemoNode& node, const std::string& revision);

}  // namespace regent::server
