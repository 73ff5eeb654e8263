#include "server/admin/report_filter.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>
#include "absl/strings/str_split.h"
#include "server/base/config/option_value.h"
#include "server/base/config/options.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/transport/peer/join_token.h"

namespace regent::server {
namespace {

constexpr char kHiddenText[] = "(hidden)";

// Options with free text, beside paths. Numbers, switches and URLs, which cannot have a user, are always shown.
constexpr std::string_view kPublicOptions =
    " auto-compaction-mode auto-compaction-retention cipher-suites client-cert-allowed-hostname client-socket"
    " client-socket-group client-socket-user control-socket cors discovery-srv discovery-srv-name host-whitelist"
    " initial-cluster initial-cluster-state log-format log-level log-outputs logger metrics name"
    " peer-cert-allowed-cn peer-cert-allowed-hostname tls-max-version tls-min-version zone ";

// Fields of log lines with text; a dash also stands for a space.
constexpr std::string_view kPublicFields =
    " address backup caller certificate client-url cluster-id data-dir directory error etcd-files etcd-version"
    " expected-duration file files hashes initial-cluster level lock member member-id members moved-to msg name path"
    " missing-voters peer-urls reason refused-by remote remote-addr remote-peer-id removed response response-type role "
    "signal"
    " start-time time-spent took traffic ts variable-name version waited where ";

bool IsInList(std::string_view list, std::string name) {
  std::ranges::replace(name, ' ', '-');
  return list.contains(" " + name + " ");
}

// Users sometimes give a key where its path is expected.
bool HasPem(const std::string& text) { return text.contains("-----BEGIN"); }

std::string PublicValue(const Option& option, const std::string& value) {
  if (option.name == "auth-token" && value.starts_with("jwt,")) return std::string("jwt,") + kHiddenText;
  const bool is_text = std::holds_alternative<std::string Settings::*>(option.target) ||
                       std::holds_alternative<std::vector<std::string> Settings::*>(option.target);
  const bool is_path = option.name.ends_with("-dir") || option.name.ends_with("-file");
  const bool is_public = !is_text || is_path || IsInList(kPublicOptions, std::string(option.name));
  return is_public && !HasPem(value) ? Printable(HideCredentials(value)) : kHiddenText;
}

// The input within quotation marks may contain more of them, so everything from the first to the last one goes.
std::string PublicMessage(std::string text) {
  if (HasPem(text)) return kHiddenText;
  // A failed comparison prints its operands.
  if (text.starts_with("Check failed: ") && text.contains(" vs. ")) text = text.substr(0, text.find(" ("));
  if (const size_t first = text.find('"'), last = text.rfind('"'); first != std::string::npos)
    text.replace(first, first == last ? std::string::npos : last - first + 1, kHiddenText);
  return HideCredentials(std::move(text));
}

// The result has "msg" if the line is known.
nlohmann::json FieldsOfLine(const std::string& line) {
  const auto parse = [](const std::string& text) {
    return nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  };
  if (line.starts_with("regent.service: Main process exited, ") ||
      line.starts_with("regent.service: Failed with result "))
    return {{"caller", "systemd"}, {"msg", line}};
  const std::vector<std::string> columns = absl::StrSplit(line, absl::MaxSplits('\t', 4));
  if (columns.size() < 4 || !columns[0].ends_with("Z")) return parse(line);
  nlohmann::json fields = parse(columns.size() > 4 ? columns[4] : "{}");
  if (fields.is_object())
    fields.update({{"ts", columns[0]}, {"level", columns[1]}, {"caller", columns[2]}, {"msg", columns[3]}});
  return fields;
}

std::string PublicLine(nlohmann::json fields) {
  // These quote a wrong setting in many forms.
  if (fields["msg"] == "failed to verify flags") fields["error"] = kHiddenText;
  if (fields["msg"] == "ignored a part of the configuration file") fields["reason"] = kHiddenText;
  std::string line;
  const auto append = [&line](const std::string& name, const nlohmann::json& value) {
    const bool is_public = value.is_string() && IsInList(kPublicFields, name);
    line += (line.empty() ? "{" : ",") + JsonString(name) + ":";
    line += value.is_number() || value.is_boolean()
                ? value.dump()
                : JsonString(is_public ? PublicMessage(value.get<std::string>()) : kHiddenText);
  };
  for (const char* name : {"level", "ts", "caller", "msg"}) {
    if (fields.contains(name)) append(name, fields[name]);
    fields.erase(name);
  }
  for (const auto& field : fields.items()) append(field.key(), field.value());
  return line + "}\n";
}

}  // namespace

std::string FilterSettings(const Settings& settings) {
  const Settings defaults;
  std::string text;
  for (const Option& option : Options()) {
    const std::string value = FormatValue(option, settings);
    if (value != FormatValue(option, defaults))
      text += std::string(option.name) + "=" + PublicValue(option, value) + "\n";
  }
  return text;
}

std::string FilterLog(std::string_view log) {
  std::string text;
  size_t omitted_count = 0;
  for (const absl::string_view line :
       absl::StrSplit(absl::string_view(log.data(), log.size()), '\n', absl::SkipEmpty())) {
    nlohmann::json fields = FieldsOfLine(std::string(line));
    if (fields.contains("msg") && fields.contains("caller")) {
      text += PublicLine(std::move(fields));
    } else {
      ++omitted_count;
    }
  }
  if (omitted_count == 0) return text;
  return text +
         JsonObject().Text("msg", "the report omits lines in an unknown format").Number("count", omitted_count).Take() +
         "\n";
}

std::string HideCredentials(std::string text) {
  for (size_t at = text.find("://"); at != std::string::npos; at = text.find("://", at)) {
    at += 3;
    const std::string_view rest = std::string_view(text).substr(at, text.find_first_of(" \"\n", at) - at);
    if (const size_t host = rest.rfind('@'); host != std::string_view::npos) {
      text.replace(at, host, kHiddenText);
    } else {
      at += rest.size();
    }
  }
  return HideJoinTokens(std::move(text));
}

}  // namespace regent::server
