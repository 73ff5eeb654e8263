// Says in plain words what the cluster of `regent demo` does. These pure functions know only what the nodes report, and not
// what the user has done to them.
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
    uint64_t repairs = 0;
  };
  bool has_quorum = false;
  bool is_highly_available = false;
  std::string leader;                     // empty: none
  std::map<std::string, Member> members;  // by name
};

// `json`: as from `regent status --json`. nullopt: it is incomplete.
std::optional<DemoView> ParseDemoView(const std::string& json);

// Returns a sentence for each difference, and updates `told`.
std::vector<std::string> NewsInView(const DemoView& now, DemoView& told);

// A sentence for a line of the node's log; empty for most lines.
std::string NewsInLog(const std::string& node, const std::string& line);

}  // namespace regent::server
