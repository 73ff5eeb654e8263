#include "server/fatal.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "server/runtime/json_log.h"

namespace regent::server {
namespace {

std::function<void(const std::string&)>& OnTableAssertion() {
  static std::function<void(const std::string&)> on_damage;
  return on_damage;
}

}  // namespace

void EndProcess(const std::string& why) {
  LOG(ERROR) << "fatal error, the process ends" << Field("error", why);
  _exit(EXIT_FAILURE);
}

void WatchAssertions(std::function<void(const std::string& what)> on_damage) {
  OnTableAssertion() = std::move(on_damage);
}

}  // namespace regent::server

// Replaces the C library's function, and prints the same.
// NOLINTNEXTLINE(bugprone-reserved-identifier)
extern "C" void __assert_fail(const char* assertion, const char* file, unsigned line, const char* function) noexcept {
  std::fprintf(stderr, "regent: %s:%u: %s: Assertion `%s' failed.\n", file, line, function, assertion);
  const auto& on_damage = regent::server::OnTableAssertion();
  if (on_damage && std::string_view(file).find("table/") != std::string_view::npos)
    on_damage(std::string("an assertion of RocksDB about a table has failed: ") + assertion);
  std::abort();
}
