#include "server/startup/start/cluster_file.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/admin/setting_values.h"
#include "server/base/bucket/place.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/config/join_address.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/yaml_document.h"
#include "server/base/net/ip_address.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/secrets.h"
#include "server/startup/start/cluster_file_lines.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr size_t kListedNodesMax = 15;
constexpr size_t kSecretGroupBytes = 4;
constexpr char kPublishedFileId[] = "be45cb26";  // of the example in the manual of version 0.4.0
constexpr const char* kClusterFileAdvice =
    "# Keep this file secret: a machine that has it can join the cluster and read all data.\n"
    "# On each machine of the site, run: regent join @FILE\n";

std::string SecretText(const std::string& secret) {
  const std::string digits = absl::BytesToHexString(secret) + storage::TokenId(HashSecret(secret));
  return absl::StrJoin(absl::StrSplit(digits, absl::ByLength(2 * kSecretGroupBytes)), "-");
}

absl::Status ParseSecret(const std::string& text, ClusterFile& file) {
  file.secret = storage::BytesFromHex(FoldedName(text)).value_or("").substr(0, kJoinSecretBytes);
  if (file.secret.size() != kJoinSecretBytes || FoldedName(SecretText(file.secret)) != FoldedName(text))
    return absl::InvalidArgumentError(
        "the secret is incomplete or mistyped: copy the file that regent prepare has written");
  if (storage::TokenId(file.Hash()) != kPublishedFileId) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "this secret is a published example: run regent prepare for a file with a secret of its own");
}

// Loopback addresses with other ports remain possible, for a trial on one machine.
bool IsOnEveryMachine(const JoinTarget& node) {
  const bool is_loopback = node.host == "localhost" || node.host == "::1" || node.host.starts_with("127.");
  return node.host == "0.0.0.0" || node.host == "::" || (is_loopback && node.port == kDefaultPeerPort);
}

absl::StatusOr<JoinTarget> ParseListedNode(const std::string& text) {
  const std::string port = absl::StrCat(":", kDefaultPeerPort);
  std::optional<JoinTarget> node = ParsePeerAddress(text);
  if (!node.has_value())
    node = ParsePeerAddress(IsIpAddress(text) && IsIpv6(text) ? "[" + text + "]" + port : text + port);
  const bool is_numeric =
      node.has_value() && (IsIpv6(node->host) || node->host.find_first_not_of("0123456789.-") == std::string::npos);
  if (node.has_value() && IsOnEveryMachine(*node)) {
    return absl::InvalidArgumentError("every machine would take " + Printable(text) +
                                      " for itself: list the addresses at which the machines reach each other");
  }
  if (node.has_value() && (!is_numeric || IsIpAddress(node->host))) return *std::move(node);
  return absl::InvalidArgumentError(
      "\"" + Printable(text.substr(0, 100)) +
      "\" is not the address of a machine, such as 10.0.0.1, n1.example or [fd00::1]:2380");
}

absl::Status ParseListedNodes(const std::string& text, ClusterFile& file) {
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar(",; \t"), absl::SkipEmpty());
  if (words.empty() || words.size() > kListedNodesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("list 1 to ", kListedNodesMax, " nodes; further machines can join with the same file"));
  }
  file.nodes.clear();
  for (const std::string& word : words) {
    REGENT_ASSIGN_OR_RETURN(JoinTarget node, ParseListedNode(absl::AsciiStrToLower(BareValue(TrimBlanks(word)))));
    if (std::ranges::count(file.nodes, node) > 0)
      return absl::InvalidArgumentError(NodeText(node) + " is listed twice: give the address of each machine once");
    file.nodes.push_back(std::move(node));
  }
  return absl::OkStatus();
}

// The cluster reports with the credentials of its archive, as soon as it has one.
absl::StatusOr<std::string> ParseFleetPlace(const std::string& text) {
  const BucketPlace given{.to = text, .access_key_id = "none", .secret_access_key = "none"};
  if (!IsS3(given)) return absl::InvalidArgumentError("expected fleet=s3://BUCKET/PREFIX");
  REGENT_ASSIGN_OR_RETURN(const BucketPlace place, CompletePlace(given));
  REGENT_RETURN_IF_ERROR(storage::CheckSetting({.name = storage::kFleetSetting, .value = place.to}));
  return place.to;
}

absl::StatusOr<std::string> ParseClusterSetting(const std::string& name, const std::string& text) {
  if (name == "fleet") return ParseFleetPlace(text);
  const api::SettingRequest setting{.name = name, .value = StoredSettingValue(name, text)};
  if (name.contains('/'))
    return absl::InvalidArgumentError("a cluster file has no settings of single nodes: use regent join --zone");
  if (!storage::CheckOperatorSetting({.name = name, .value = ""}).ok()) {
    return absl::InvalidArgumentError(
        "\"" + Printable(name.substr(0, 100)) +
        "\" is neither name, nodes nor secret, and no setting that regent help set lists");
  }
  REGENT_RETURN_IF_ERROR(storage::CheckOperatorSetting(setting));
  return setting.value;
}

// Whether the text has a whole group of a secret between two dashes. Errors that quote such a text would reveal it.
bool HasPartOfSecret(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, '-');
  return std::ranges::any_of(parts, [](const std::string& part) {
    return part.size() == 2 * kSecretGroupBytes && std::ranges::all_of(part, absl::ascii_isxdigit);
  });
}

absl::Status ParseClusterFileField(const ClusterFileField& field, ClusterFile& file) {
  if (field.name == "secret") return ParseSecret(field.value, file);
  const absl::Status set = SetInClusterFile(field.name, field.value, file);
  return !set.ok() && HasPartOfSecret(field.name + " " + field.value)
             ? absl::InvalidArgumentError("the secret needs a line of its own, as secret = VALUE")
             : set;
}

}  // namespace

std::string ClusterFile::Hash() const { return HashSecret(secret); }

absl::Status SetInClusterFile(const std::string& name, const std::string& value, ClusterFile& file) {
  if (name == "nodes") return ParseListedNodes(value, file);
  if (name == "name") {
    file.name = value;
    return storage::IsClusterName(value) ? absl::OkStatus() : absl::InvalidArgumentError(storage::kClusterNameRule);
  }
  REGENT_ASSIGN_OR_RETURN(std::string stored, ParseClusterSetting(name, value));
  std::erase_if(file.settings, [&name](const api::SettingRequest& one) { return one.name == name; });
  if (!stored.empty()) file.settings.push_back({.name = name, .value = std::move(stored)});
  return absl::OkStatus();
}

std::string NodeText(const JoinTarget& node) {
  return node.port == kDefaultPeerPort ? node.host : ToText(SocketAddress{.host = node.host, .port = node.port});
}

std::string FormatClusterFile(const ClusterFile& file) {
  std::string text = absl::StrCat(std::string(storage::kClusterFileFormat), "\n", kClusterFileAdvice,
                                  "name = ", file.name, "\nnodes = ");
  text += absl::StrJoin(file.nodes, ", ", [](std::string* out, const JoinTarget& node) { *out += NodeText(node); });
  for (const api::SettingRequest& setting : file.settings)
    absl::StrAppend(&text, "\n", setting.name, " = ", setting.value);
  return absl::StrCat(text, "\nsecret = ", SecretText(file.secret), "\n");
}

absl::StatusOr<ClusterFile> ParseClusterFile(std::string_view text) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<ClusterFileField> fields, FindClusterFileFields(text));
  ClusterFile file;
  std::set<std::string> seen;
  for (const ClusterFileField& field : fields) {
    const absl::Status parsed =
        seen.insert(field.name).second
            ? ParseClusterFileField(field, file)
            : absl::InvalidArgumentError("an earlier line has the same name: remove one of them");
    if (!parsed.ok()) return absl::InvalidArgumentError(AtLine(field.line, std::string(parsed.message())));
  }
  for (const char* name : {"name", "nodes", "secret"}) {
    if (!seen.contains(name))
      return absl::InvalidArgumentError(
          absl::StrCat("the line \"", name, " = ...\" is missing: copy the whole cluster file again"));
  }
  return file;
}

absl::StatusOr<std::optional<ClusterFile>> ReadClusterFile(const std::string& join) {
  if (join.empty()) return std::nullopt;
  REGENT_ASSIGN_OR_RETURN(const std::string address, ReadJoinAddress(join));
  return ClusterFileIn(address, join);
}

absl::StatusOr<std::optional<ClusterFile>> ClusterFileIn(const std::string& address, const std::string& join) {
  const std::optional<std::string> text = UnpackClusterFile(address);
  if (!text.has_value()) return std::nullopt;
  absl::StatusOr<ClusterFile> file = ParseClusterFile(*text);
  if (file.ok()) return *std::move(file);
  return absl::InvalidArgumentError((join.starts_with('@') ? Printable(join.substr(1)) : "the cluster file") + ": " +
                                    std::string(file.status().message()));
}

uint64_t FoundedClusterId(const ClusterFile& file, uint64_t founder_id) {
  const std::string code = HmacSha256(file.Hash(), "cluster of " + storage::ToHex(founder_id));
  return storage::FromHex(absl::BytesToHexString(code.substr(0, sizeof(uint64_t)))).value_or(0) | 1;
}

std::vector<api::SettingRequest> FirstSettings(const ClusterFile& file) {
  std::vector<api::SettingRequest> settings = {{.name = storage::kNameSetting, .value = file.name}};
  for (const api::SettingRequest& setting : file.settings)
    settings.push_back(
        {.name = setting.name == "fleet" ? storage::kFleetSetting : setting.name, .value = setting.value});
  settings.push_back(storage::ClusterFileSetting({.hash = file.Hash()}));
  return settings;
}

}  // namespace regent::server
