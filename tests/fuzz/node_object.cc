// Searches arbitrary bytes, taken as a Kubernetes Node object, for the zone. A zone that is found is a part of the object.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "server/base/kubernetes/compressed_object.h"
#include "server/healing/controller/kubernetes_zone.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view object(reinterpret_cast<const char*>(data), size);
  const std::optional<std::string> zone = regent::server::FindZoneLabel(object);
  std::string buffer;
  const std::string_view plain = regent::server::DecompressObject(object, buffer).value_or("");
  if (zone.has_value() && (zone->empty() || plain.find(*zone) == std::string_view::npos)) std::abort();
  return 0;
}
