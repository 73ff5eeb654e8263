// Takes the first line as the parameters of a request for usage, and the other lines as the keys of a store.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <string>

#include "server/base/runtime/printable.h"
#include "server/features/usage/usage_counter.h"
#include "server/features/usage/usage_output.h"
#include "server/transport/http/http_message.h"
#include "storage/engine/keys.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace server = regent::server;
  std::istringstream input(std::string(reinterpret_cast<const char*>(data), size));
  std::string line;
  std::getline(input, line);
  server::HttpRequest request{.method = "GET"};
  if (!server::ParseHttpTarget("/usage?" + line, request)) return 0;
  const server::UsageQuery query = server::ParseUsageQuery(request.query).value_or(server::UsageQuery());
  std::set<std::string> keys;
  while (std::getline(input, line)) keys.insert(line);
  server::UsageCounter counter(query);
  for (const std::string& key : keys) counter.Add(regent::storage::VersionRow(key, {1, 0}), "value");
  const server::StoreUsage usage = counter.Finish();

  server::UsageAmounts sum = usage.rest;
  for (const server::NamedUsage& group : usage.groups) sum += group.amounts;
  if (sum != usage.total || !nlohmann::json::accept(server::StoreUsageJson(query, usage, 0))) std::abort();
  std::string text = server::StoreUsageText(query, usage, 0);
  std::erase(text, '\n');
  if (server::Printable(text) != text) std::abort();
  return 0;
}
