#include "server/base/config/flags.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "server/base/config/former_options.h"
#include "server/base/config/join_address.h"
#include "server/base/config/option_value.h"
#include "server/base/config/options.h"
#include "server/base/config/suggestion.h"

namespace regent::server {
namespace {

constexpr std::string_view kPrefix = "ETCD_";

// Flags that etcd still accepts for compatibility with the command lines of its first versions. They have no effect and
// need no value.
constexpr auto kIgnored = std::to_array<std::string_view>(
    {"cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer",
     "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout", "retry-interval", "snapshot", "v", "vv",
     "test.coverprofile", "test.outputdir"});

bool IsIgnored(std::string_view name) { return std::find(kIgnored.begin(), kIgnored.end(), name) != kIgnored.end(); }

struct Word {
  std::string name;
  std::optional<std::string> value;  // after "="; nullopt if there is no "="
};

// Splits "--name=value" or "-name". Returns nullopt for an argument that is no flag: one without a leading dash, or a
// single dash. The name is not checked.
std::optional<Word> SplitFlag(const std::string& argument) {
  if (argument.size() < 2 || argument[0] != '-') return std::nullopt;
  const size_t dashes = argument[1] == '-' ? 2 : 1;
  const size_t equals = argument.find('=', dashes);
  Word word{argument.substr(dashes, equals == std::string::npos ? equals : equals - dashes), std::nullopt};
  if (equals != std::string::npos) word.value = argument.substr(equals + 1);
  return word;
}

UsageError Usage(std::string message) { return {UsageError::kUsage, std::move(message)}; }
UsageError Leftover(const std::string& word) { return {UsageError::kBadValue, "\"" + word + "\" is not a valid flag"}; }

// Error messages are those of Go's flag package.
std::optional<UsageError> SetFromWord(const Option& option, const std::string& text, ParsedFlags& flags) {
  const std::string name(option.name);
  const std::string value = CurrentValue(name, text, flags);
  const absl::Status set = SetValue(option, value, flags.settings);
  if (set.ok()) {
    flags.given.insert_or_assign(name, GivenValue{"--" + name, NormalValue(option, value, flags.settings)});
    return std::nullopt;
  }
  const std::string why(set.message());
  if (IsSwitch(option)) return Usage("invalid boolean value \"" + value + "\" for -" + name + ": " + why);
  return Usage("invalid value \"" + value + "\" for flag -" + name + ": " + why);
}

UsageError UnknownFlag(const std::string& name) {
  std::string flags;
  for (const Option& option : Options()) flags.append(" --").append(option.name);
  return Usage("flag provided but not defined: -" + name + SuggestFlag(name, flags));
}

std::optional<UsageError> ParseArguments(const std::vector<std::string>& arguments, ParsedFlags& flags,
                                         std::vector<FormerValue>& former_values) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == "--")
      return i + 1 < arguments.size() ? std::optional(Leftover(arguments[i + 1])) : std::nullopt;
    std::optional<Word> word = SplitFlag(arguments[i]);
    if (!word) return Leftover(arguments[i]);
    if (word->name.empty() || word->name[0] == '-' || word->name[0] == '=') {
      return Usage("bad flag syntax: " + arguments[i]);
    }
    if (word->name == "h" || word->name == "help") {
      flags.help = word->value == "all" ? HelpRequest::kAll : HelpRequest::kBrief;
      return std::nullopt;
    }
    if (IsIgnored(word->name)) {
      flags.given.insert_or_assign(word->name, GivenValue{"--" + word->name, ""});
      continue;
    }
    const Option* option = FindOption(word->name);
    const FormerOption* former = FindFormerOption(word->name);
    if (option == nullptr && former == nullptr) return UnknownFlag(word->name);
    const bool is_switch = option != nullptr ? IsSwitch(*option) : former->is_switch;
    if (!word->value && !is_switch && i + 1 == arguments.size()) {
      return Usage("flag needs an argument: -" + word->name);
    }
    if (!word->value) word->value = is_switch ? "true" : arguments[++i];
    if (option == nullptr) {
      former_values.push_back({former, "--" + word->name, *word->value});
    } else if (auto error = SetFromWord(*option, *word->value, flags)) {
      return error;
    }
  }
  return std::nullopt;
}

std::vector<std::string_view> NamesWithVariables() {
  std::vector<std::string_view> names(kIgnored.begin(), kIgnored.end());
  for (const Option& option : Options()) {
    // Container images set ETCD_VERSION to the version that they ship, so treat it as an unknown variable: log a
    // warning.
    if (option.name != "version") names.push_back(option.name);
  }
  std::sort(names.begin(), names.end());
  return names;
}

std::optional<UsageError> ParseEnvironment(const std::map<std::string, std::string>& environment, ParsedFlags& flags,
                                           std::vector<FormerValue>& former_values) {
  std::set<std::string> known;
  for (const FormerOption& former : FormerOptions()) {
    const auto found = environment.find(EnvironmentName(former.name));
    if (found == environment.end()) continue;
    known.insert(found->first);
    if (!found->second.empty()) former_values.insert(former_values.begin(), {&former, found->first, found->second});
  }
  std::vector<std::pair<std::string_view, std::string>> set;  // option name, variable name
  for (const std::string_view name : NamesWithVariables()) {
    const std::string variable = EnvironmentName(name);
    known.insert(variable);
    const auto found = environment.find(variable);
    if (found == environment.end()) continue;
    if (flags.given.contains(name)) {
      return UsageError{UsageError::kBadValue,
                        "conflicting environment variable is shadowed by corresponding command-line flag (either unset "
                        "environment variable or disable flag))",
                        variable};
    }
    // As in etcd, an empty variable is not set. An empty ETCD_JOIN is an error, which ValidateSettings reports.
    if (!found->second.empty() || name == "join") set.emplace_back(name, variable);
  }
  for (const auto& [name, variable] : set) {
    const std::string value = CurrentValue(name, environment.at(variable), flags);
    flags.used_environment.emplace_back(variable, name == "join" ? HideJoinToken(value) : value);
    const Option* option = FindOption(name);
    if (option == nullptr) continue;  // one of kIgnored
    if (const absl::Status status = SetValue(*option, value, flags.settings); !status.ok()) {
      return UsageError{UsageError::kBadValue,
                        "invalid value \"" + value + "\" for " + variable + ": " + std::string(status.message())};
    }
    flags.given.emplace(name, GivenValue{variable, NormalValue(*option, value, flags.settings)});
  }
  for (const auto& [name, value] : environment) {
    if (name.starts_with(kPrefix) && !known.contains(name)) flags.unknown_environment.push_back(name + "=" + value);
  }
  return std::nullopt;
}

}  // namespace

FlagsOrError ParseFlags(const std::vector<std::string>& arguments,
                        const std::map<std::string, std::string>& environment) {
  ParsedFlags flags;
  std::vector<FormerValue> former_values;
  if (auto error = ParseArguments(arguments, flags, former_values)) return *error;
  if (flags.help != HelpRequest::kNone || flags.settings.version) return flags;
  std::string& config_file = flags.settings.config_file;
  if (config_file.empty()) {
    const auto variable = environment.find("ETCD_CONFIG_FILE");
    if (variable != environment.end()) config_file = variable->second;
  }
  if (!config_file.empty()) return flags;
  if (auto error = ParseEnvironment(environment, flags, former_values)) return *error;
  if (const absl::Status set = SetFormerOptions(former_values, flags); !set.ok())
    return Usage(std::string(set.message()));
  return flags;
}

std::vector<WithoutEffect> FindWithoutEffect(const ParsedFlags& flags) {
  const Settings defaults;
  std::vector<WithoutEffect> found;
  for (const auto& [name, value] : flags.given) {
    const Option* option = FindOption(name);
    if (option == nullptr || option->support != Option::Support::kNotActive) continue;
    if (value.normal == FormatValue(*option, defaults)) continue;
    found.push_back({value.shown, option->why.empty() ? "it is not implemented yet" : std::string(option->why)});
  }
  for (const FeatureGate& gate : KnownFeatureGates()) {
    const bool is_default = flags.settings.feature_gates.enabled(gate.name) == gate.by_default;
    if (is_default || gate.why_without_effect.empty()) continue;
    found.push_back({"feature gate " + std::string(gate.name), std::string(gate.why_without_effect)});
  }
  return found;
}

}  // namespace regent::server
