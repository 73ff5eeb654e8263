#include "server/cli/setup/kubernetes_tools.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "server/cli/child_process.h"
#include "server/cli/control_client.h"
#include "server/cli/setup/service_settings.h"

namespace regent::server {
namespace {

std::string PathOfFd(const OwnedFd& file) { return "/proc/self/fd/" + std::to_string(file.get()); }

absl::StatusOr<nlohmann::json> CallStore(const std::string& socket, const std::string& target, std::string body) {
  REGENT_ASSIGN_OR_RETURN(
      const ControlResponse response,
      SendToServer({.is_unix = true, .host = socket}, {.method = "POST", .target = target, .body = std::move(body)},
                   std::chrono::seconds(30)));
  nlohmann::json result = nlohmann::json::parse(response.body, nullptr, /*allow_exceptions=*/false);
  if (response.status == 200 && result.is_object()) return result;
  return absl::UnavailableError("the store refuses " + target + " on " + socket + ": " + Printable(response.body));
}

}  // namespace

absl::StatusOr<std::string> RunTool(std::vector<std::string> words, ToolOutput output, const std::string& config) {
  const std::string name = words[0] + " " + words[1];
  const OwnedFd input(memfd_create("config", 0)), out(memfd_create("out", MFD_CLOEXEC)),
      errors(memfd_create("errors", MFD_CLOEXEC));
  if (out.get() < 0 || errors.get() < 0 || write(input.get(), config.data(), config.size()) != std::ssize(config))
    return absl::ResourceExhaustedError("cannot run " + name + ": " + SystemError(errno));
  if (!config.empty()) words.push_back("--config=" + PathOfFd(input));
  const bool is_shown = output == ToolOutput::kShown;
  ChildProcess::Launch launch{.program = words[0],
                              .arguments = std::move(words),
                              .directory = ".",
                              .output = is_shown ? STDERR_FILENO : out.get(),
                              .errors = is_shown ? STDERR_FILENO : errors.get()};
  for (char** variable = environ; *variable != nullptr; ++variable) launch.variables.emplace_back(*variable);
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<ChildProcess> child, ChildProcess::Start(std::move(launch)));
  if (child->AwaitEnding() == 0) return ReadSmallFile(PathOfFd(out));
  std::string said = ReadSmallFile(PathOfFd(errors));
  absl::StripAsciiWhitespace(&said);
  return absl::UnavailableError(absl::StrCat(name, " has failed", said.empty() ? "" : ": ", said));
}

absl::StatusOr<std::optional<std::string>> ReadStoreKey(const std::string& socket, const std::string& key) {
  REGENT_ASSIGN_OR_RETURN(nlohmann::json range,
                          CallStore(socket, "/v3/kv/range", JsonObject().Base64("key", key).Take()));
  if (range["kvs"].empty()) return std::optional<std::string>();
  std::string value;
  absl::Base64Unescape(range["kvs"][0].value("value", ""), &value);
  return std::optional(value);
}

absl::Status WriteExpiringKey(const std::string& socket, const std::string& key, const std::string& value,
                              std::chrono::seconds ttl) {
  REGENT_ASSIGN_OR_RETURN(const nlohmann::json lease,
                          CallStore(socket, "/v3/lease/grant", JsonObject().Number("TTL", ttl.count()).Take()));
  return CallStore(socket, "/v3/kv/put",
                   JsonObject().Base64("key", key).Base64("value", value).Text("lease", lease.value("ID", "")).Take())
      .status();
}

}  // namespace regent::server
