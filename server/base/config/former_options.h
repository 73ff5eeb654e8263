// The options of etcd 3.4 to 3.6 that etcd 3.7 no longer has. Installers still write them. Each is accepted with a
// warning, and takes effect if it has a successor. A value of the successor itself wins.
//
// etcd 3.7 and earlier versions of Regent ignore them in the environment and in the configuration file. So only on the
// command line, a bad value is an error.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/base/config/flags.h"

namespace regent::server {

struct FormerOption {
  enum class Fate : uint8_t {
    kRenamed,  // `now` is the name of an option
    kGate,     // `now` is the name of a feature gate
    kDebug,    // true means --log-level=debug
    kGone,     // `now` says why it has no effect
    kUnsafe,   // like kGone, but the server would do something else than the command line asks for
  };
  std::string_view name;
  Fate fate = Fate::kGone;
  std::string_view now;
  bool is_switch = false;
};

std::span<const FormerOption> FormerOptions();
const FormerOption* FindFormerOption(std::string_view name);

struct FormerValue {
  const FormerOption* option = nullptr;
  std::string shown;  // as in GivenValue
  std::string text;   // in the syntax of the command line
};

// Call it after all current options are set. Adds a line to flags.outdated for each value.
absl::Status SetFormerOptions(const std::vector<FormerValue>& values, ParsedFlags& flags);

// Replaces a value of a current option that only former versions accept, and adds a line to flags.outdated.
std::string CurrentValue(std::string_view name, const std::string& text, ParsedFlags& flags);

}  // namespace regent::server
