// The local cluster of `regent demo`, on which a user tries out failures. This class starts and supervises the five
// nodes, writes a steady trickle of keys, carries out the commands that the user types, and prints on stdout how the
// cluster reacts.
//
// Owner: the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>
#include "absl/status/status.h"
#include "server/cli/demo/demo_news.h"
#include "server/cli/demo/demo_node.h"
#include "server/cli/demo/demo_page.h"

namespace regent::server {

// The help text for the commands. A standby is a member that has the data, but no vote.
inline constexpr char kDemoCommands[] =
    "  kill [NODE]    crash the leader, or NODE; it restarts, as under systemd\n"
    "  stop [NODE]    switch it off, so that a standby takes its vote\n"
    "  start [NODE]   switch all nodes on again, or NODE\n"
    "  damage [NODE]  overwrite a part of a data file of the leader, or of NODE\n"
    "  check          compare the data of all nodes, and count the writes\n"
    "  status         print the state of the cluster\n"
    "  nodes          list the endpoints, processes and directories\n"
    "  quit           end the demo and delete its files, as Ctrl-C does\n";

class DemoCluster {
 public:
  // `page` is kept pointing at a running node, and must outlive the cluster.
  explicit DemoCluster(DemoPage& page) : page_(page) {}

  // Starts the nodes in `directory`, and returns when the cluster is highly available and has its sample data. Between
  // its checks it calls `pause`, which should wait a moment. If `pause` returns false, the result is Cancelled.
  absl::Status Form(const std::string& directory, const std::function<bool()>& pause);

  // Supervises the nodes, reports changes, and writes one key. To be called several times a second.
  void Tick();

  // Carries out one of kDemoCommands other than quit. REQUIRES: `words` is not empty.
  void Execute(const std::vector<std::string>& words);

 private:
  void Supervise();
  DemoView Observe();
  void Harm(const std::string& command, DemoNode& node);
  void SwitchOn(const std::string& name);
  void Check() const;
  void ListNodes() const;

  DemoPage& page_;
  std::vector<DemoNode> nodes_;
  size_t source_ = 0;  // the node that provides the status and the page, and gets the writes
  DemoView told_;      // the state that was last reported to the user
  MonotonicTime quorum_seen_at_;
  uint64_t acknowledged_count_ = 0, failed_count_ = 0;
};

}  // namespace regent::server
