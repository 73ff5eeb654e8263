#include "server/cli/demo/demo_client.h"

#include <array>
#include <nlohmann/json.hpp>
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/admin/control_socket.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/secrets.h"
#include "server/cli/control_client.h"

namespace regent::server {
namespace {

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

}  // namespace

std::optional<std::string> ReadDemoPage(const DemoNode& node, const std::string& target) {
  return AskDemoNode(node.page_address(), {.method = "GET", .target = target});
}

std::optional<std::string> IssueDemoToken(const DemoNode& node) {
  const nlohmann::json token =
      PostJson({.is_unix = true, .host = ControlSocketPath(node.data_dir())}, "/token?format=json", "");
  return token.is_object() ? std::optional(token.value("join", "")) : std::nullopt;
}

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

bool WriteDemoHeartbeat(const DemoNode& node, uint64_t number) {
  const std::string key = absl::StrCat("/registry/leases/kube-node-lease/worker-", number % kDemoWorkers);
  return PostJson(node.client_address(), "/v3/kv/put", DemoPut(key, 128)).is_object();
}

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

}  // namespace regent::server
