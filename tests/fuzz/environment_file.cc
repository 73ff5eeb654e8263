// Parses an environment file. Checks that an error names a line, and that a change affects only its own variables.
#include "server/base/config/environment_file.h"

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using regent::server::ParseEnvironmentFile;
  const auto file = ParseEnvironmentFile({reinterpret_cast<const char*>(data), size});
  if (!file.ok()) {
    CHECK(std::string(file.status().message()).starts_with("line "));
    return 0;
  }
  auto expected = file->variables;
  expected["A"] = " a\"\\\n";
  expected.erase("B");
  const auto changed = ParseEnvironmentFile(ChangeSettings(*file, {{"A", expected["A"]}, {"B", ""}}));
  CHECK(changed.ok() && changed->variables == expected);
  return 0;
}
