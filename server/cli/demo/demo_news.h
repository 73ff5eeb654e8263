// The running commentary of `regent demo`, a local cluster for trying out failures. These pure functions turn changes
// of the cluster's status, and lines of the nodes' logs, into sentences such as "n2 is the new leader." They know only
// what the nodes report, and not what the user has done to the nodes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace regent::server {

// The parts of a status that the demo comments on.
struct DemoView {
  struct Member {
    bool votes = false;
    bool responds = false;
    bool is_in_sync = false;
    uint64_t repairs = 0;  // how often the member has replaced its damaged data
  };
  bool has_quorum = false;
  bool is_highly_available = false;
  std::string leader;                     // empty: none
  std::map<std::string, Member> members;  // by name
};

// Parses the output of `regent status --json`. Returns nullopt if `json` is not a complete JSON object.
std::optional<DemoView> ParseDemoView(const std::string& json);

// Returns a sentence for each difference between `now` and `told`, the state that the user was last told. Updates
// `told`.
std::vector<std::string> NewsInView(const DemoView& now, DemoView& told);

// Returns a sentence about one JSON line from the log of the node named `node`. The result is empty for most lines.
std::string NewsInLog(const std::string& node, const std::string& line);

}  // namespace regent::server
