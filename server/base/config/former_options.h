// Accepts the options of etcd 3.4 to 3.6 that etcd 3.7 has removed or renamed, because installers still write them.
// Each such *former option* causes a warning. If it has a successor, its value goes to the successor, unless the
// successor is set itself.
//
// etcd 3.7 and earlier versions of Regent ignore former options in the environment and in the configuration file. So a
// bad value is an error only on the command line.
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
  // What has become of the option. The fate determines the meaning of the field `now`.
  enum class Fate : uint8_t {
    kRenamed,  // `now` is the name of an option
    kGate,     // `now` is the name of a feature gate
    kDebug,    // the value true means --log-level=debug
    kGone,     // the option has no effect, and `now` says why
    kUnsafe,   // like kGone, but ignoring it would mislead, so any value that turns it on is a bad value
  };
  std::string_view name;
  Fate fate = Fate::kGone;
  std::string_view now;
  bool is_switch = false;  // the option is a boolean
};

std::span<const FormerOption> FormerOptions();
// `name` has no leading dashes. Returns null if it is not a former option.
const FormerOption* FindFormerOption(std::string_view name);

// A value that the user has given for a former option.
struct FormerValue {
  const FormerOption* option = nullptr;
  std::string shown;  // where it was set, for messages: "--name", "ETCD_NAME" or "name in FILE"
  std::string text;   // the value, in the syntax of the command line
};

// Applies the values to `flags`, and adds a warning for each to flags.outdated. Call it after all current options are
// set.
absl::Status SetFormerOptions(const std::vector<FormerValue>& values, ParsedFlags& flags);

// For an option that still exists: if `text` is a value that only older versions of etcd accept, such as
// logger=capnslog, returns its replacement and adds a warning to flags.outdated. Otherwise returns `text`.
std::string CurrentValue(std::string_view name, const std::string& text, ParsedFlags& flags);

}  // namespace regent::server
