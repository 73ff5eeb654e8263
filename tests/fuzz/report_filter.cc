// Filters arbitrary text as a log. The result must be JSON lines, and must not show a secret that follows the text.
#include "server/admin/report_filter.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>

#include "server/base/runtime/json_object.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using regent::server::FilterLog;
  const std::string text(reinterpret_cast<const char*>(data), size);
  std::istringstream lines(regent::server::HideCredentials(FilterLog(text)));
  for (std::string line; std::getline(lines, line);) {
    if (!nlohmann::json::accept(line)) std::abort();
  }
  const std::string secret = "s3cr3t";
  const std::string shown = FilterLog(regent::server::JsonObject()
                                          .Text("caller", "a.cc:1")
                                          .Text("msg", text + " http://user:" + secret + "@host")
                                          .Text("error", "invalid \"" + text + secret + "\"")
                                          .Text("request", text + secret)
                                          .Take());
  if (!text.contains(secret) && shown.contains(secret)) std::abort();
  return 0;
}
