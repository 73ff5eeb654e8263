#include "server/cli/demo/demo_cluster.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "api/contract/status_macros.h"
#include "server/admin/control_socket.h"
#include "server/admin/describe.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/secrets.h"
#include "server/cli/control_client.h"
#include "server/cli/demo/demo_node.h"

namespace regent::server {
namespace {

// ---- demo client ----------------------------------------------------------------------------------------------------

// The HTTP requests that `regent demo`, a local cluster for trying out failures, sends to its nodes. They read the
// status, write sample data that resembles a small Kubernetes cluster, and read the data back for a comparison.
//
// All functions block, for a few seconds if the node hangs. They return nullopt or false if the request fails.

// A summary of a node's data at one revision, to compare it with other nodes.
struct DemoContents {
  std::string revision;
  size_t key_count = 0;
  std::string digest;  // a hash of the keys with their values and revisions
};

constexpr std::chrono::seconds kDemoTimeout{3};
constexpr uint64_t kDemoWorkers = 10;

std::optional<std::string> AskDemoNode(const SocketAddress& address, const ControlRequest& request) {
  absl::StatusOr<ControlResponse> response = SendToServer(address, request, kDemoTimeout);
  if (!response.ok() || response->status != kHttpOk) return std::nullopt;
  return std::move(response->body);
}

// The result is an object only after a success.
nlohmann::json PostJson(const SocketAddress& address, const std::string& target, const std::string& body) {
  return nlohmann::json::parse(AskDemoNode(address, {.method = "POST", .target = target, .body = body}).value_or(""),
                               nullptr, /*allow_exceptions=*/false);
}

// The value is text that does not compress.
std::string DemoPut(const std::string& key, size_t value_bytes) {
  std::string value;
  while (value.size() < value_bytes) value += absl::BytesToHexString(HashSecret(absl::StrCat(key, value.size())));
  return JsonObject().Base64("key", key).Base64("value", value).Take();
}

// Gets `target`, such as "/status", from the address of the node's status page, and returns the body.
std::optional<std::string> ReadDemoPage(const DemoNode& node, const std::string& target) {
  return AskDemoNode(node.page_address(), {.method = "GET", .target = target});
}

// Asks the node for a token with which other nodes can join its cluster. The result has the form ADDRESS/TOKEN.
std::optional<std::string> IssueDemoToken(const DemoNode& node) {
  const nlohmann::json token =
      PostJson({.is_unix = true, .host = ControlSocketPath(node.data_dir())}, "/token?format=json", "");
  return token.is_object() ? std::optional(token.value("join", "")) : std::nullopt;
}

// Writes the initial sample objects. Returns whether the cluster has acknowledged them.
bool WriteDemoData(const DemoNode& node) {
  struct Resource {
    const char* name;
    size_t count, value_bytes;
  };
  constexpr auto kResources = std::to_array<Resource>(
      {{"pods", 60, 4096}, {"configmaps", 15, 8192}, {"deployments", 15, 2048}, {"events", 30, 512}});
  constexpr std::array kNamespaces = {"shop", "billing", "kube-system"};
  std::vector<std::string> puts;
  for (const auto& [name, count, value_bytes] : kResources) {
    for (size_t i = 0; i < count; ++i) {
      const std::string key = absl::StrCat("/registry/", name, "/", kNamespaces[i % kNamespaces.size()], "/app-", i);
      puts.push_back(JsonObject().Json("request_put", DemoPut(key, value_bytes)).Take());
    }
  }
  return PostJson(node.client_address(), "/v3/kv/txn", "{\"success\":[" + absl::StrJoin(puts, ",") + "]}").is_object();
}

// Writes one key, like a kubelet's heartbeat; `number` chooses the key. Returns whether the write was acknowledged.
bool WriteDemoHeartbeat(const DemoNode& node, uint64_t number) {
  const std::string key = absl::StrCat("/registry/leases/kube-node-lease/worker-", number % kDemoWorkers);
  return PostJson(node.client_address(), "/v3/kv/put", DemoPut(key, 128)).is_object();
}

// Reads all keys from the node's own store. `revision` "0" is the newest one.
std::optional<DemoContents> ReadDemoContents(const DemoNode& node, const std::string& revision) {
  const std::string all(1, '\0');
  nlohmann::json range =
      PostJson(node.client_address(), "/v3/kv/range",
               JsonObject().Base64("key", all).Base64("range_end", all).Text("revision", revision).Take());
  if (!range.contains("header")) return std::nullopt;
  return DemoContents{.revision = range["header"].value("revision", "0"),
                      .key_count = range["kvs"].size(),
                      .digest = HashSecret(range["kvs"].dump())};
}

// ---- demo cluster ---------------------------------------------------------------------------------------------------

constexpr int kDemoNodes = 5;
constexpr std::chrono::minutes kFormingTimeout{2};
constexpr std::chrono::seconds kElectionGrace{2};  // an election is not reported as a loss of the quorum

void Narrate(const std::string& text) {
  std::cout << absl::FormatTime("%H:%M:%S  ", absl::Now(), absl::LocalTimeZone()) << Printable(text) << std::endl;
}

}  // namespace

absl::Status DemoCluster::Form(const std::string& directory, const std::function<bool()>& pause) {
  for (int number = 1; number <= kDemoNodes; ++number) {
    REGENT_ASSIGN_OR_RETURN(DemoNode node, DemoNode::Create(directory, absl::StrCat("n", number)));
    nodes_.push_back(std::move(node));
  }
  const auto await = [&, deadline = SteadyNow() + kFormingTimeout](const std::string& what,
                                                                   const std::function<bool()>& holds) {
    for (Supervise(); !holds(); Supervise()) {
      if (!pause()) return absl::CancelledError();
      if (SteadyNow() > deadline)
        return absl::DeadlineExceededError("gave up waiting for " + what +
                                           ". Check that the machine has free memory and is not overloaded");
    }
    return absl::OkStatus();
  };
  DemoNode& first = nodes_.front();
  first.Begin("");
  std::optional<std::string> token;
  REGENT_RETURN_IF_ERROR(await("the first node", [&] { return WriteDemoData(first); }));
  REGENT_RETURN_IF_ERROR(await("a join token", [&] { return (token = IssueDemoToken(first)).has_value(); }));
  Narrate(first.name() + " has created a cluster, and stores some sample data.");
  for (size_t i = 1; i < nodes_.size(); ++i) {
    const std::string& name = nodes_[i].name();
    nodes_[i].Begin(*token);
    REGENT_RETURN_IF_ERROR(await(name, [&] { return Observe().members[name].is_in_sync; }));
    Narrate(name + " has joined.");
  }
  source_ = nodes_.size() - 1;  // users rarely harm this standby, so the page keeps its history
  REGENT_RETURN_IF_ERROR(await("three voters", [this] {
    told_ = Observe();
    return told_.is_highly_available && std::ranges::all_of(nodes_, [this](const DemoNode& node) {
             return told_.members[node.name()].is_in_sync && node.LargestBlob().has_value();
           });
  }));
  Narrate(told_.leader + " is the leader. Three nodes vote, and two are standbys.");
  std::cout << "\n";
  ListNodes();
  return absl::OkStatus();
}

void DemoCluster::Tick() {
  Supervise();
  const DemoView now = Observe();
  if (now.has_quorum || SteadyNow() > quorum_seen_at_ + kElectionGrace) {
    for (const std::string& text : NewsInView(now, told_)) Narrate(text);
  }
  if (now.has_quorum)
    ++(WriteDemoHeartbeat(nodes_[source_], acknowledged_count_) ? acknowledged_count_ : failed_count_);
}

void DemoCluster::Supervise() {
  for (DemoNode& node : nodes_) {
    for (const std::string& text : node.Supervise()) Narrate(text);
  }
}

// Stays with the same node unless another one knows more.
DemoView DemoCluster::Observe() {
  std::optional<DemoView> best;
  for (size_t i = 0, first = source_; i < nodes_.size() && !(best && best->has_quorum); ++i) {
    const size_t index = (first + nodes_.size() - i) % nodes_.size();
    if (nodes_[index].process_id() == 0) continue;
    std::optional<DemoView> view = ParseDemoView(ReadDemoPage(nodes_[index], "/status?format=json").value_or(""));
    if (!view || (best && !view->has_quorum)) continue;
    best = std::move(view);
    source_ = index;
  }
  page_.SetSource(nodes_[source_].page_address());
  if (best && best->has_quorum) quorum_seen_at_ = SteadyNow();
  return best.value_or(DemoView());
}

void DemoCluster::Execute(const std::vector<std::string>& words) {
  const std::string line = absl::StrJoin(words, " "), &command = words.front();
  if (line == "check") return Check();
  if (line == "nodes") return ListNodes();
  if (line == "start") return SwitchOn("");
  if (line == "status") {
    std::cout << ReadDemoPage(nodes_[source_], "/status").value_or("No node answers.\n") << std::flush;
    return;
  }
  if (words.size() > 2 || (command != "kill" && command != "stop" && command != "damage" && command != "start")) {
    if (line != "help") std::cout << "There is no command \"" << Printable(line) << "\". Type one of these:\n";
    std::cout << kDemoCommands << std::flush;
    return;
  }
  const std::string name = words.size() == 1 || words[1] == "leader" ? Observe().leader : words[1];
  const auto node = std::ranges::find(nodes_, name, &DemoNode::name);
  if (node == nodes_.end())
    return Narrate("There is no " + (name.empty() ? "leader at the moment" : "node \"" + name + "\"") +
                   ": name one of n1 to n5.");
  command == "start" ? SwitchOn(name) : Harm(command, *node);
}

void DemoCluster::Harm(const std::string& command, DemoNode& node) {
  if (command == "damage") {
    const absl::StatusOr<std::string> path = node.Damage();
    return Narrate(path.ok() ? "Overwrote a sector of " + *path + "." : std::string(path.status().message()));
  }
  if (node.is_off()) return Narrate(node.name() + " is off already. Type start to switch it on.");
  command == "kill" ? node.Crash() : node.SwitchOff();
  Observe();  // moves the page to another node
  Narrate(command == "kill" ? "Killed " + node.name() + " with SIGKILL."
                            : "Switched " + node.name() + " off. It stays off until you type start.");
}

void DemoCluster::SwitchOn(const std::string& name) {
  bool has_found = false;
  for (DemoNode& node : nodes_) {
    if (!node.is_off() || (!name.empty() && node.name() != name)) continue;
    node.SwitchOn();
    has_found = true;
  }
  if (!has_found) Narrate(name.empty() ? "All nodes are on already." : name + " is on already.");
}

void DemoCluster::Check() const {
  std::optional<DemoContents> first;
  std::vector<std::string> equal;
  for (const DemoNode& node : nodes_) {
    const std::optional<DemoContents> own = ReadDemoContents(node, first ? first->revision : "0");
    if (!first) first = own;
    if (own && own->digest == first->digest) {
      equal.push_back(node.name());
    } else {
      Narrate(node.name() + (own ? " has different data than " + equal.front() + "."
                                 : " cannot be read: it is off, behind, or without a quorum."));
    }
  }
  if (equal.size() > 1)
    Narrate(absl::StrCat(ListText(equal, "and"), " have the same ", first->key_count, " keys and values at revision ",
                         first->revision, "."));
  Narrate(absl::StrCat("Writes of the demo: ", acknowledged_count_, " acknowledged, ", failed_count_, " failed."));
}

void DemoCluster::ListNodes() const {
  for (const DemoNode& node : nodes_) {
    std::cout << "  " << node.name() << "  endpoint http://" << ToText(node.client_address()) << "  "
              << Printable(node.data_dir())
              << (node.process_id() == 0 ? "  off" : absl::StrCat("  process ", node.process_id())) << std::endl;
  }
}

}  // namespace regent::server
