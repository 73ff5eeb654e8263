#include "server/app/process/fatal.h"

#include <cstdlib>
#include <string_view>
#include <utility>

#include "server/base/runtime/json_log.h"
#include "server/base/runtime/server_log.h"

namespace regent::server {
namespace {

std::function<void(const std::string&)>& OnTableAssertion() {
  static std::function<void(const std::string&)> on_damage;
  return on_damage;
}

}  // namespace

void EndProcess(const std::string& why) {
  LOG(ERROR) << "fatal error, the process ends" << Field("error", why);
  std::quick_exit(EXIT_FAILURE);
}

void WatchAssertions(std::function<void(const std::string& what)> on_damage) {
  OnTableAssertion() = std::move(on_damage);
}

}  // namespace regent::server

// Replaces the C library's function, which would wait for stderr. The text is the same.
// NOLINTNEXTLINE(bugprone-reserved-identifier)
extern "C" void __assert_fail(const char* assertion, const char* file, unsigned line, const char* function) noexcept {
  LOG(ERROR) << file << ":" << line << ": " << function << ": Assertion `" << assertion << "' failed.";
  const auto& on_damage = regent::server::OnTableAssertion();
  if (on_damage && std::string_view(file).find("table/") != std::string_view::npos)
    on_damage(std::string("an assertion of RocksDB about a table has failed: ") + assertion);
  regent::server::ServerLog::Flush();
  std::abort();
}
