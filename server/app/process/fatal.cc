#include "server/app/process/fatal.h"

#include <cstdlib>
#include <exception>
#include <string_view>
#include <system_error>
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

void ExitIfThreadsRunOut() {
  static const std::terminate_handler crash = std::set_terminate([] {
    try {
      if (std::current_exception() != nullptr) std::rethrow_exception(std::current_exception());
    } catch (const std::system_error& error) {
      if (error.code() == std::errc::resource_unavailable_try_again)
        EndProcess("cannot start a thread: raise the limit on tasks or on the address space, or lower --cpus");
    } catch (...) {
      crash();
    }
    crash();
  });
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
