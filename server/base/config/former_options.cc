#include "server/base/config/former_options.h"

#include <algorithm>
#include <array>
#include <optional>

#include "absl/strings/str_cat.h"
#include "server/base/config/number.h"
#include "server/base/config/option_value.h"
#include "server/base/config/options.h"

namespace regent::server {
namespace {

using Fate = FormerOption::Fate;

constexpr std::string_view kAlwaysKept =
    "a lease of more than a minute always keeps its remaining time under a new leader";
constexpr std::string_view kNoV2 = "Regent does not serve etcd's API v2";
constexpr std::string_view kNoProxy = "Regent has no proxy mode";
constexpr std::string_view kNoService = "Regent uses no discovery service; name the members with --initial-cluster";

constexpr auto kFormer = std::to_array<FormerOption>({
    {"experimental-corrupt-check-time", Fate::kRenamed, "corrupt-check-time"},
    {"experimental-compact-hash-check-time", Fate::kRenamed, "compact-hash-check-time"},
    {"experimental-compaction-batch-limit", Fate::kRenamed, "compaction-batch-limit"},
    {"experimental-compaction-sleep-interval", Fate::kRenamed, "compaction-sleep-interval"},
    {"experimental-watch-progress-notify-interval", Fate::kRenamed, "watch-progress-notify-interval"},
    {"experimental-downgrade-check-time", Fate::kRenamed, "downgrade-check-time"},
    {"experimental-warning-apply-duration", Fate::kRenamed, "warning-apply-duration"},
    {"experimental-warning-unary-request-duration", Fate::kRenamed, "warning-unary-request-duration"},
    {"experimental-bootstrap-defrag-threshold-megabytes", Fate::kRenamed, "bootstrap-defrag-threshold-megabytes"},
    {"experimental-snapshot-catchup-entries", Fate::kRenamed, "snapshot-catchup-entries"},
    {"experimental-backend-bbolt-freelist-type", Fate::kRenamed, "backend-bbolt-freelist-type"},
    {"experimental-snapshot-catch-up-entries", Fate::kRenamed, "snapshot-catchup-entries"},
    {"experimental-max-learners", Fate::kRenamed, "max-learners"},
    {"experimental-memory-mlock", Fate::kRenamed, "memory-mlock", true},
    {"experimental-peer-skip-client-san-verification", Fate::kRenamed, "peer-skip-client-san-verification", true},
    {"log-output", Fate::kRenamed, "log-outputs"},
    {"experimental-initial-corrupt-check", Fate::kGate, "InitialCorruptCheck", true},
    {"experimental-compact-hash-check-enabled", Fate::kGate, "CompactHashCheck", true},
    {"debug", Fate::kDebug, "log-level", true},
    {"experimental-enable-lease-checkpoint", Fate::kGone, kAlwaysKept, true},
    {"experimental-enable-lease-checkpoint-persist", Fate::kGone, kAlwaysKept, true},
    {"experimental-txn-mode-write-with-shared-buffer", Fate::kGone, "data is stored in RocksDB, not in bbolt", true},
    {"experimental-stop-grpc-service-on-defrag", Fate::kGone, "a defragmentation does not interrupt requests", true},
    {"experimental-enable-distributed-tracing", Fate::kGone, kNoTracing, true},
    {"experimental-distributed-tracing-address", Fate::kGone, kNoTracing},
    {"experimental-distributed-tracing-service-name", Fate::kGone, kNoTracing},
    {"experimental-distributed-tracing-instance-id", Fate::kGone, kNoTracing},
    {"experimental-distributed-tracing-sampling-rate", Fate::kGone, kNoTracing},
    {"log-package-levels", Fate::kGone, "--log-level applies to all parts of the server"},
    {"enable-v2", Fate::kGone, kNoV2, true},
    {"experimental-enable-v2v3", Fate::kGone, kNoV2},
    {"proxy", Fate::kUnsafe, kNoProxy},
    {"proxy-failure-wait", Fate::kGone, kNoProxy},
    {"proxy-refresh-interval", Fate::kGone, kNoProxy},
    {"proxy-dial-timeout", Fate::kGone, kNoProxy},
    {"proxy-write-timeout", Fate::kGone, kNoProxy},
    {"proxy-read-timeout", Fate::kGone, kNoProxy},
    {"discovery", Fate::kUnsafe, kNoService},
    {"discovery-proxy", Fate::kGone, kNoService},
});

absl::Status SetSuccessor(const FormerValue& value, const std::string& text, ParsedFlags& flags) {
  const Option& option = *FindOption(value.option->now);
  if (flags.given.contains(option.name)) return absl::OkStatus();
  absl::Status set = SetValue(option, text, flags.settings);
  if (set.ok()) flags.given.emplace(option.name, GivenValue{value.shown, NormalValue(option, text, flags.settings)});
  return set;
}

// Returns the end of the warning.
absl::StatusOr<std::string> SetFormer(const FormerValue& value, ParsedFlags& flags) {
  const FormerOption& option = *value.option;
  const std::string now(option.now);
  const std::optional<bool> is_on = ReadBool(value.text);
  if (option.is_switch && !is_on.has_value()) return absl::InvalidArgumentError("it is true or false");
  absl::Status set;
  switch (option.fate) {
    case Fate::kRenamed:
      set = SetSuccessor(value, value.text, flags);
      if (!set.ok()) return set;
      return "is now called " + now;
    case Fate::kGate:
      if (("," + flags.settings.feature_gates.text()).find("," + now + "=") == std::string::npos) {
        flags.settings.feature_gates.Set(now + "=" + value.text).IgnoreError();  // both parts are valid
      }
      return "is now the feature gate " + now;
    case Fate::kDebug:
      if (*is_on) SetSuccessor(value, "debug", flags).IgnoreError();
      return "is now log-level=debug";
    case Fate::kUnsafe:
      if (!value.text.empty() && value.text != "off" && value.text != "false") return absl::InvalidArgumentError(now);
      break;
    case Fate::kGone:
      break;
  }
  return "has no effect here: " + now;
}

}  // namespace

std::span<const FormerOption> FormerOptions() { return kFormer; }

const FormerOption* FindFormerOption(std::string_view name) {
  const auto* const found = std::ranges::find(kFormer, name, &FormerOption::name);
  return found == kFormer.end() ? nullptr : found;
}

absl::Status SetFormerOptions(const std::vector<FormerValue>& values, ParsedFlags& flags) {
  // Backwards, so that the last one of a repeated flag wins.
  for (auto value = values.rbegin(); value != values.rend(); ++value) {
    const absl::StatusOr<std::string> fate = SetFormer(*value, flags);
    if (fate.ok()) {
      flags.outdated.push_back(value->shown + " " + *fate);
      continue;
    }
    const std::string problem =
        absl::StrCat("invalid value \"", value->text, "\" for ", value->shown, ": ", fate.status().message());
    if (value->shown.starts_with("--")) return absl::InvalidArgumentError(problem);
    flags.outdated.push_back("ignored the " + problem);
  }
  return absl::OkStatus();
}

std::string CurrentValue(std::string_view name, const std::string& text, ParsedFlags& flags) {
  struct Replaced {
    std::string_view name, former, now;
  };
  constexpr auto kReplaced = std::to_array<Replaced>({{"logger", "capnslog", "zap"},
                                                      {"v2-deprecation", "not-yet", "write-only"},
                                                      {"discovery-fallback", "proxy", "exit"}});
  for (const Replaced& replaced : kReplaced) {
    if (name != replaced.name || text != replaced.former) continue;
    flags.outdated.push_back(std::string(name) + "=" + text + " now means " + std::string(replaced.now));
    return std::string(replaced.now);
  }
  return text;
}

}  // namespace regent::server
