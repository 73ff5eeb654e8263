// Prints how Regent reads configuration files, for compare.py. For each path on the standard input it prints a line of
// JSON: {"settings": {FLAG: VALUE}, "warnings": […]} or {"error": TEXT}.
#include <iostream>

#include "server/base/config/config_file.h"
#include "server/base/config/option_value.h"
#include "server/base/runtime/json_object.h"

namespace regent::server {
namespace {

std::string ReadingOf(const std::string& path) {
  const FlagsOrError parsed = ParseConfigFile(path);
  if (const auto* error = std::get_if<UsageError>(&parsed)) return JsonObject().Text("error", error->message).Take();
  const ParsedFlags& flags = *std::get_if<ParsedFlags>(&parsed);
  const Settings& settings = flags.settings;
  JsonObject values;
  values.Texts("client-cert-allowed-cn", settings.client_cert_allowed_cn);
  values.Text("client-skip-client-san-verification", settings.client_skip_client_san_verification ? "true" : "false");
  for (const Option& option : Options()) {
    const auto given = flags.given.find(option.name);
    if (const auto* list = std::get_if<std::vector<std::string> Settings::*>(&option.target)) {
      values.Texts(option.name, settings.**list);
    } else if (option.name != "config-file") {
      values.Text(option.name, given == flags.given.end() ? FormatValue(option, settings) : given->second.normal);
    }
  }
  return JsonObject().Json("settings", values.Take()).Texts("warnings", flags.file_warnings).Take();
}

}  // namespace
}  // namespace regent::server

int main() {
  for (std::string path; std::getline(std::cin, path);)
    std::cout << regent::server::ReadingOf(path) << "\n" << std::flush;
}
