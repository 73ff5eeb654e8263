// Reads arbitrary bytes as a cluster file and as the answer to a roll call. A file that parses must survive being written
// and packed, and the cluster must accept its settings.
#include "server/startup/start/cluster_file.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "server/base/config/join_address.h"
#include "server/transport/peer/roll_call.h"
#include "storage/cluster/cluster_settings.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace server = regent::server;
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (server::ReadRollAnswer({}, {.payload = text, .key = std::string(server::kIssuerKeyBytes, 'k')}, "hash").ok())
    std::abort();
  const auto file = server::ParseClusterFile(text);
  if (!file.ok()) return 0;
  const std::string packed = server::PackClusterFile(server::FormatClusterFile(*file));
  if (server::ReadClusterFile(packed).value_or(std::nullopt) != *file) std::abort();
  for (const auto& setting : server::FirstSettings(*file)) {
    if (!regent::storage::CheckSetting(setting).ok()) std::abort();
  }
  return 0;
}
